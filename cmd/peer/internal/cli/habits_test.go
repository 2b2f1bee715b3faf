package cli

import (
	"strings"
	"testing"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/exit"
)

// Commands of other tools that have a counterpart run it.
func TestHabitsAreCommands(t *testing.T) {
	deployment := &apiv1.Key{Kind: "Deployment", Namespace: "default", Name: "web"}
	replicas := &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_PATCH, Key: deployment, Fields: map[string]string{"spec.replicas": "3"}, MustExist: true}
	for line, want := range map[string]*apiv1.Edit{
		"stop web":               switching(&apiv1.SwitchTo{Target: "stopped"}),
		"start web":              switching(&apiv1.SwitchTo{Target: "ready"}),
		"scale web 3":            replicas,
		"scale web --replicas=3": replicas,
		"scale deploy/web=3":     replicas,
		"rm pod web":             {Kind: apiv1.EditKind_EDIT_KIND_DELETE, Key: web()},
		"delete po web":          {Kind: apiv1.EditKind_EDIT_KIND_DELETE, Key: web()},
		"drain m1": {
			Kind: apiv1.EditKind_EDIT_KIND_PATCH, Key: &apiv1.Key{Kind: "Machine", Name: "m1"},
			Fields: map[string]string{"lifecycle.target": `"drained"`}, MustExist: true,
			Unset: []string{"lifecycle.evict", "lifecycle.ignoreDNS"},
		},
	} {
		var got *apiv1.ApplyRequest
		taker(&got).run(t, strings.Fields(line)...).wantOut(t, "changed")
		if got != nil {
			wantEdits(t, got, want)
		}
	}
	(&fake{}).run(t, "scale", "web", "few").wantErr(t, exit.Error, `"few" is not a number of pods`)
	(&fake{}).run(t, "version").wantOut(t, "peer version ")
}

// An object can be written as KIND NAME. Where a command takes all objects of a kind, KIND is enough.
func TestAnObjectMayBeTwoWords(t *testing.T) {
	var got *apiv1.StatusRequest
	f := &fake{status: func(r *apiv1.StatusRequest) (*apiv1.StatusResponse, error) {
		got = r
		return &apiv1.StatusResponse{}, nil
	}}
	for line, want := range map[string]*apiv1.Key{
		"status pod web":       web(),
		"describe pod web":     web(),
		"status svc web":       {Kind: "Service", Namespace: "default", Name: "web"},
		"status svc/web":       {Kind: "Service", Namespace: "default", Name: "web"},
		"status pod shop/web":  {Kind: "Pod", Namespace: "shop", Name: "web"},
		"status pods":          {Kind: "Pod"},
		"status machine m1":    {Kind: "Machine", Name: "m1"},
		"analyze pod web@3":    web(),
		"analyze pods web --o": nil,
	} {
		if got = nil; want == nil {
			f.run(t, strings.Fields(line)...).wantErr(t, exit.Error, "has no flag --o")
			continue
		}
		f.run(t, strings.Fields(line)...).wantOut(t)
		if !proto.Equal(got.GetKey(), want) {
			t.Errorf("%s asks for %v, want %v", line, got.GetKey(), want)
		}
	}
}

// `get` accepts other systems' words for kinds, unless a pod has that name.
func TestGetOfKindsOfOtherSystems(t *testing.T) {
	pods := map[string]bool{"deploy": true}
	f := &fake{get: func(r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
		if r.GetName() != "" && !pods[r.GetName()] {
			return nil, refusal(connect.CodeNotFound, api.Errorf(api.NotFound, "pod/%s does not exist", r.GetName()))
		}
		return &apiv1.GetResponse{Objects: []*apiv1.Object{{Key: &apiv1.Key{Kind: r.GetKind(), Name: "x"}}}}, nil
	}}
	f.run(t, "get", "nodes", "-o", "name").wantOut(t, "machine/x")
	f.run(t, "get", "deploy", "-o", "name").wantOut(t, "pod/x")
	f.run(t, "get", "svc", "-o", "name").wantOut(t, "service/x")
	f.run(t, "get", "ns", "-o", "name").wantOut(t, "namespace/x")
	f.run(t, "get", "gone").wantErr(t, exit.Error, "peer: gone does not exist as an app, a pod or a project")
}

// A word without a counterpart returns an error that says what to use instead.
func TestHabitsTellOurWay(t *testing.T) {
	(&fake{}).run(t, "rollout", "resume", "web", "--watch").
		wantErr(t, exit.Error, "unknown command `peer rollout`", "`peer roll OBJ 10%|pause|abort`")
}

// Errors about flags and subcommands are in Starling's words.
func TestWrongFlagsAreSaid(t *testing.T) {
	for line, want := range map[string]string{
		"delete web --force":         "`peer delete` has no flag --force: there is no force",
		"restart web --dry-run":      "nothing was done",
		"wait web --timeout 5":       `--timeout "5": has no unit; write h, m, s or ms after the number, as in 5s`,
		"invite --ttl 0s":            "--ttl 0s: the value must be greater than 0",
		"top --for 2m":               "--for 2m: the maximum is 1m",
		"logs web --tail x":          `--tail "x": must be an integer`,
		"logs web --tail 9999999999": "the number is too large",
		"machine frob":               "unknown command `peer machine frob`; the commands are add, balance, demote, drain, label, ls",
		"secret reveal db":           "as in `peer secret reveal db password`",
		"secret set db password=x":   "a value is never an argument",
		"lab frob":                   "unknown command `peer lab frob`",
		"help frob":                  "no help available for frob",
		"get web@3":                  "peer get pod/web --at 3",
		"get -o frob":                `-o "frob": the values are wide, name, yaml and json`,

		"delete db --project x":                    "need a Compose file",
		"delete project/x --without db":            "need a Compose file",
		"deploy -f c.yaml --name x --dry-run":      "--name is for a Dockerfile alone",
		"deploy -f c.yaml --no-fallback --dry-run": "need --from-docker",
	} {
		f := &fake{get: func(*apiv1.GetRequest) (*apiv1.GetResponse, error) { return &apiv1.GetResponse{}, nil }}
		f.run(t, strings.Fields(line)...).wantErr(t, exit.Error, want)
	}
}

// Values of flags are completed.
func TestFlagsAreCompleted(t *testing.T) {
	f := &fake{
		get: func(*apiv1.GetRequest) (*apiv1.GetResponse, error) {
			return &apiv1.GetResponse{Objects: []*apiv1.Object{{Key: web(), Fields: map[string]string{"spec.containers.app.image": `"x"`, "spec.containers.side.image": `"x"`}}}}, nil
		},
		history: func(*apiv1.HistoryRequest) (*apiv1.HistoryResponse, error) {
			return &apiv1.HistoryResponse{Entries: []*apiv1.HistoryEntry{{Key: web(), Rev: "2"}, {Key: web()}, {Key: web(), Rev: "1"}}}, nil
		},
	}
	socket := f.serve(t)
	for line, want := range map[string]string{
		"logs|web|-c|":            "app side",
		"logs|pod|web|-c|s":       "side",
		"get|pods|-n|":            "default",
		"get|-o|":                 "json yaml wide name",
		"machine|ls|-o|w":         "wide",
		"rollback|web|--to|":      "2 1",
		"wait|web|--for|re":       "ready",
		"switch|web|x|--mode|f":   "fail",
		"logs|-c|":                "",
		"verify|pod":              "pods",
		"status|pod|":             "web",
		"roll|w":                  "web",
		"machine|wireguard|m1|x|": "",
	} {
		o := execute(t, socket, typed{args: append([]string{"__complete"}, strings.Split(line, "|")...)})
		lines := strings.Split(o.out, "\n")
		if got := strings.Join(lines[:max(0, len(lines)-2)], " "); got != want {
			t.Errorf("%s completes to %q, want %q", line, got, want)
		}
	}
}

func TestAWorkloadNeedsNoKind(t *testing.T) {
	for name, want := range map[string]*apiv1.Key{
		"shop/web": {Kind: "Deployment", Namespace: "shop", Name: "web"},
		"report":   {Kind: "Job", Namespace: "default", Name: "report"},
	} {
		var got *apiv1.ApplyRequest
		f := taker(&got)
		f.get = func(r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
			if r.GetKind() != want.GetKind() {
				return &apiv1.GetResponse{}, nil
			}
			return &apiv1.GetResponse{Objects: []*apiv1.Object{{Key: want}}}, nil
		}
		f.run(t, "delete", name).wantOut(t, "changed")
		wantEdits(t, got, &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_DELETE, Key: want})
	}
}

func TestADryRunOnlyPlans(t *testing.T) {
	for _, line := range []string{
		"apply -f - --wait", "deploy -f -", "compose up -d -f -", "compose down --file -", "delete web", "scale web 2", "roll web 10%",
		"stop shop", "start web", "switch web stopped", "run a -d -e A=b --image localhost/a:1", "secret rm db", "volume rm data",
	} {
		var applied, planned *apiv1.ApplyRequest
		f := having(taker(&applied), "deployment/web deployment/shop/web", "")
		f.plan = func(r *apiv1.ApplyRequest) (*apiv1.PlanResponse, error) {
			planned = r
			return &apiv1.PlanResponse{}, nil
		}

		spec := strings.NewReader("{kind: Config, name: c, spec: {values: {a: b}}}")
		execute(t, f.serve(t), typed{args: strings.Fields(line + " --dry-run=client"), in: spec}).wantErr(t, exit.OK, "nothing was changed")
		if applied != nil || len(planned.GetEdits()) != 1 {
			t.Errorf("%s applies %v, and plans %v", line, applied, planned)
		}
	}
}
