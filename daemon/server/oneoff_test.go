package server_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/compose"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/identity"
)

// Exec ends each command at once, with the number of its arguments.
func (noContainers) Exec(_ context.Context, _, _ string, e oci.ExecSpec) (uint32, error) {
	return uint32(len(e.Args)), nil
}

// runLike runs a one-off command like an app of the namespace shop, and returns the error that ends its stream.
func (u user) runLike(kind, name string) error {
	u.m.t.Helper()
	return u.runOneOff(&apiv1.ExecStart{Key: &apiv1.Key{Kind: kind, Namespace: "shop", Name: name}}, func(api.Fields) {})
}

// runOneOff is like runLike for any request. It shows the spec of the pod to look.
func (u user) runOneOff(start *apiv1.ExecStart, look func(api.Fields)) error {
	u.m.t.Helper()
	stream, err := u.RunOneOff(u.m.t.Context())
	must(u.m.t, err)
	defer stream.CloseResponse()
	if start.Args == nil {
		start.Args = []string{"a", "b"}
	}
	must(u.m.t, errors.Join(stream.Send(&apiv1.ExecInput{Start: start}), stream.CloseRequest()))

	for code := uint32(0); ; {
		out, err := stream.Receive()
		if errors.Is(err, io.EOF) && code == uint32(len(start.Args)) {
			return nil
		}
		if err != nil {
			return err
		}
		if key := out.GetPod(); key != nil { // it may be gone already
			got, err := u.Get(u.m.t.Context(), &apiv1.GetRequest{Kind: "Pod", Namespace: "shop", Name: key.GetName(), At: "2200-01-01T00:00:00Z"})
			must(u.m.t, err)
			look(got.GetObjects()[0].GetFields())
		}
		code = out.GetExitCode()
	}
}

func TestAOneOffCommandTakesTheRightsOfExec(t *testing.T) {
	const variable = "env: {P: '${secret/smb:password}'}"
	m := newMachine(t)
	bob := m.operator("shop")
	m.admin.apply(
		object("Secret shop/smb", "values: {password: p}"), workload("Pod shop/agent", variable+", security: {privileged: true}"),
		workload("Deployment shop/web", variable), workload("Job shop/report", "args: [x]", "manual: true"),
	)

	bob.mayNot(m.request(workload("Pod shop/copy", variable)), "the privileged pod/shop/agent uses secret/shop/smb")
	must(t, bob.runLike("Deployment", "web"))
	must(t, bob.runLike("Job", "report"))
	must(t, m.admin.runLike("Pod", "agent"))

	denied(t, "a privileged app", bob.runLike("Pod", "agent"), "security.privileged")
	denied(t, "another namespace", m.operator("bank").runLike("Deployment", "web"), "enter containers")
	viewer := m.user("carol", identity.Role{Name: "viewer", Namespace: "shop"})
	denied(t, "a viewer", viewer.runLike("Deployment", "web"), "enter containers")
	if err := bob.runLike("Secret", "smb"); err == nil || !strings.Contains(err.Error(), "has no containers") {
		t.Errorf("a secret: got %v, want a refusal", err)
	}
}

func TestAOneOffCommandCountsAgainstTheQuotaWhileItRuns(t *testing.T) {
	m := newMachine(t)
	bob := m.operator("shop")
	m.admin.apply("{kind: Namespace, name: shop, spec: {quota: {pods: 2}}}", workload("Deployment shop/web", "args: [x]"))
	for range 2 {
		must(t, bob.runLike("Deployment", "web"))
	}

	bob.apply(workload("Pod shop/other", "args: [x]"))
	if err := bob.runLike("Deployment", "web"); err == nil || !strings.Contains(err.Error(), "the quota for pods is 2") {
		t.Errorf("got %v, want a refusal by the quota", err)
	}
}

var shopWeb = &apiv1.Key{Kind: "Deployment", Namespace: "shop", Name: "web"}

func TestAOneOffCommandRunsAnotherImageWithTheRightsOfAnApply(t *testing.T) {
	const variable = "env: {P: '${secret/smb:password}'}"
	m := newMachine(t)
	m.admin.apply(object("Secret shop/smb", "values: {password: p}"), workload("Deployment shop/web", variable))

	var spec api.Fields
	must(t, m.operator("shop").runOneOff(&apiv1.ExecStart{Key: shopWeb, Image: "app:2"}, func(f api.Fields) { spec = f }))
	if got := spec.String("spec.containers.app.image"); got != "app:2" || !spec.Has("spec.containers.app.env.P") {
		t.Errorf("the pod has %v, want the app's variable and the image app:2", spec)
	}

	privileged := m.request(workload("Pod shop/x", "security: {privileged: true}")).GetEdits()[0].GetFields()
	err := m.operator("shop").runOneOff(&apiv1.ExecStart{Key: shopWeb, Container: "app", Spec: privileged}, nil)
	denied(t, "a privileged spec", err, "security.privileged")

	m.admin.apply(workload("Pod shop/agent", variable+", security: {privileged: true}"))
	err = m.operator("shop").runOneOff(&apiv1.ExecStart{Key: shopWeb, Image: "app:2"}, nil)
	denied(t, "the secret of a privileged pod", err, "uses secret/shop/smb")
}

func TestAOneOffCommandKeepsTheEntrypointAndStaysOutOfTheSpec(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(workload("Deployment shop/web", "command: [manage], args: [serve, all]"))
	must(t, m.admin.runOneOff(&apiv1.ExecStart{Key: shopWeb, KeepsEntrypoint: true}, func(f api.Fields) {
		if got := f["spec.containers.app.command"] + f["spec.containers.app.args"]; got != `["manage"]["COMMAND"]` {
			t.Errorf("the container has %s, want its entrypoint and one placeholder", got)
		}
	}))

	m.admin.apply(workload("Deployment shop/web", "command: [serve]"))
	err := m.admin.runOneOff(&apiv1.ExecStart{Key: shopWeb, KeepsEntrypoint: true}, func(api.Fields) {})
	if err == nil || !strings.Contains(err.Error(), "--entrypoint") {
		t.Errorf("got %v, want a refusal of a program that may be no entrypoint", err)
	}
}

func TestAOneOffCommandStartsNoSecondServerOnTheDataOfTheFirst(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(object("Volume shop/data", "type: directory"), workload("Deployment shop/web", "mounts: {d: {volume: data, path: /d}}"))
	run := func(volumes bool, args ...string) error {
		start := &apiv1.ExecStart{Key: shopWeb, KeepsEntrypoint: true, Volumes: volumes, Args: append([]string{}, args...)}
		return m.admin.runOneOff(start, func(api.Fields) {})
	}

	if err := run(true); err == nil || !strings.Contains(err.Error(), "would run twice") {
		t.Errorf("got %v, want a refusal", err)
	}
	must(t, run(true, "psql"))
	must(t, run(false))
	m.admin.write(&apiv1.ApplyRequest{Edits: []*apiv1.Edit{switchTo("web", api.TargetStopped)}})
	m.rest()
	must(t, run(true))

	m.admin.write(&apiv1.ApplyRequest{Edits: []*apiv1.Edit{scaleTo("web", 0)}})
	m.admin.write(&apiv1.ApplyRequest{Edits: []*apiv1.Edit{switchTo("web", api.TargetReady)}})
	m.rest()
	must(t, run(true))
}

func TestAGivenSpecGetsTheDigestOfItsDeployedTag(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(workload("Deployment shop/web", "args: [x]"))

	for _, c := range []struct{ container, want string }{
		{"image: 'app:1'", `^app:1@sha256:`}, {"image: 'app:2'", `^app:2$`}, {"image: 'app:1', refresh: now", `^app:1$`},
	} {
		spec := m.request(object("Pod shop/x", "containers: {app: {"+c.container+"}}")).GetEdits()[0].GetFields()
		must(t, m.admin.runOneOff(&apiv1.ExecStart{Key: shopWeb, Container: "app", Spec: spec}, func(f api.Fields) {
			if got := f.String("spec.containers.app.image"); !regexp.MustCompile(c.want).MatchString(got) {
				t.Errorf("with %s, the pod has the image %s, want %s", c.container, got, c.want)
			}
		}))
	}
}

func TestAOneOffCommandLeavesOnlyItsVolumesAndNoRevision(t *testing.T) {
	m := newMachine(t)
	m.release("one")
	m.release("two")
	dependency := m.request(workload("Deployment shop/db", "args: [x]"), object("Secret shop/db", "values: {password: p}"))
	dependency.OneOff = true
	m.admin.write(dependency)

	edits := m.request(
		workload("Pod shop/x", "env: {P: '${secret/tools-run-a:p}'}, mounts: {b: {volume: backups, path: /b}}"),
		object("Secret shop/tools-run-a", "values: {p: the-password}"), object("Volume shop/backups", "type: directory"),
	).GetEdits()
	tools := &apiv1.Key{Kind: "Deployment", Namespace: "shop", Name: "tools"}
	start := &apiv1.ExecStart{Key: tools, Container: "app", Volumes: true, Spec: edits[0].GetFields(), Objects: edits[1:]}
	must(t, m.operator("shop").runOneOff(start, func(api.Fields) {}))
	m.rest()

	must(t, m.rig.Driver.Query(t.Context(), func(c *peer.Core) {
		if _, isKept := peer.KeptDeletion(c, secret.Key("shop", "tools-run-a")); isKept {
			t.Error("the values of the command's secret are kept, want them erased")
		}
	}))
	if got := len(m.shopRevisions()); got != 2 {
		t.Errorf("the project has %d revisions, want those of its 2 deploys", got)
	}

	m.goBack(&apiv1.RollbackRequest{Key: shopProject})
	got, err := m.admin.Get(t.Context(), &apiv1.GetRequest{Namespace: "shop"})
	must(t, err)
	var left []string
	for _, o := range got.GetObjects() {
		if o.GetKey().GetKind() != "Pod" && !o.GetDeleting() {
			left = append(left, o.GetKey().GetName()+o.GetFields()["spec.containers.app.args"])
		}
	}
	if slices.Sort(left); strings.Join(left, " ") != `backups db db["x"] web["one"]` {
		t.Errorf("after a rollback, the project has %v, want the first release, the dependency and the volume", left)
	}
}

func TestAOneOffCommandChangesNoObject(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(workload("Deployment shop/web", "args: [x]"), object("Secret shop/a-run-b", "values: {p: p}"))

	for document, want := range map[string]string{
		object("Secret shop/a-run-b", "values: {p: q}"):   "someone has changed",
		object("Secret shop/variables", "values: {p: q}"): "can't be created with a one-off pod",
		object("Volume bank/data", "type: directory"):     "can't be created with a one-off pod",
	} {
		err := m.admin.runOneOff(&apiv1.ExecStart{Key: shopWeb, Objects: m.request(document).GetEdits()}, nil)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", document, err, want)
		}
	}
	got, err := m.admin.Reveal(t.Context(), &apiv1.RevealRequest{Key: keyTo(secret.Key("shop", "a-run-b")), Name: "p"})
	if got.GetValue() != "p" {
		t.Errorf("the existing secret has %q, %v; want its value", got.GetValue(), err)
	}
}

func TestTheDependenciesOfAOneOffCommandGoWithTheirProject(t *testing.T) {
	m := newMachine(t)
	m.admin.apply(workload("Deployment shop/own", "args: [x]"))
	m.admin.write(&apiv1.ApplyRequest{Edits: []*apiv1.Edit{switchTo("own", api.TargetStopped)}})

	started := m.request(workload("Deployment shop/db", "args: [x]"), workload("Deployment shop/taken", "args: [x]"),
		workload("Deployment shop/spared", "args: [x]"), object("Volume shop/data", "type: directory"))
	started.OneOff, started.Edits = true, append(started.Edits, switchTo("own", api.TargetReady))
	m.admin.write(started)
	m.admin.write(&apiv1.ApplyRequest{Edits: []*apiv1.Edit{scaleTo("db", 2)}})
	m.admin.write(&apiv1.ApplyRequest{Edits: []*apiv1.Edit{{Kind: apiv1.EditKind_EDIT_KIND_DELETE, Key: scaleTo("taken", 1).GetKey()}}})
	m.rest()
	m.admin.apply(workload("Deployment shop/taken", "args: [y]"))
	m.admin.write(&apiv1.ApplyRequest{Edits: []*apiv1.Edit{switchTo("db", api.TargetStopped)}})

	o := compose.Options{Name: "shop", Without: []string{"spared"}}
	project, err := compose.ReadText(t.Context(), `services: {web: {image: a}, spared: {image: a}}`, "", o)
	must(t, err)
	got, err := project.StartedByRuns(t.Context(), m.operator("shop"), nil)
	if fmt.Sprint(got) != "[deployment/shop/db]" {
		t.Errorf("got %v, %v; want only the workload that a run has created", got, err)
	}
}

func switchTo(name, target string) *apiv1.Edit {
	key := &apiv1.Key{Kind: "Deployment", Namespace: "shop", Name: name}
	return &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_SWITCH, Key: key, SwitchTo: &apiv1.SwitchTo{Target: target}}
}

func scaleTo(name string, replicas int) *apiv1.Edit {
	key := &apiv1.Key{Kind: "Deployment", Namespace: "shop", Name: name}
	return &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_PATCH, Key: key, Fields: api.Fields{"spec.replicas": api.Int(replicas)}}
}

func TestNoMessageMakesADeployAOneOffCommand(t *testing.T) {
	m := newMachine(t)
	deploy := m.request(workload("Deployment shop/web", "args: [x]"), workload("Deployment shop/db", "args: [x]"))
	deploy.Message = "for a one-off command"
	m.admin.write(deploy)

	if got := len(m.shopRevisions()); got != 1 {
		t.Errorf("the project has %d revisions, want that of its deploy", got)
	}
}
