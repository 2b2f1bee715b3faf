package cli

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/exit"
)

// typing runs a line against the fake, with an input.
func (f *fake) typing(t *testing.T, line, input string) outcome {
	t.Helper()
	return execute(t, f.serve(t), typed{args: strings.Fields(line), in: strings.NewReader(input)})
}

// inDirectory changes to a new directory with some files.
func inDirectory(t *testing.T, files map[string]string) {
	t.Helper()
	t.Chdir(t.TempDir())
	for name, content := range files {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAllArchivesAreLoaded(t *testing.T) {
	inDirectory(t, map[string]string{"a": "first", "b": "second"})
	f := &fake{load: func(s *connect.ClientStream[apiv1.Chunk]) (*apiv1.ImagesResponse, error) {
		image := &apiv1.Image{}
		for s.Receive() {
			image.Name += string(s.Msg().GetData())
		}
		return &apiv1.ImagesResponse{Images: []*apiv1.Image{image}}, s.Err()
	}}
	for line, want := range map[string]string{
		"image load -f a -f b": "first second", "image load a b": "first second", "image load -i a -f b": "first second",
		"load -i a": "first", "image load -": "piped", "image load": "piped",
	} {
		f.typing(t, line, "piped").wantOut(t, strings.Fields(want)...)
	}
	f.typing(t, "image load a gone b", "").wantErr(t, exit.Error, "not loaded: gone, b")
}

func TestAnOverriddenFlagIsNoted(t *testing.T) {
	for line, want := range map[string]bool{
		"get -n a --namespace b": true, "get -o json -o yaml": true,
		"get -n a -n a": false, "get -l a=b -l c=d": false, "get -n a -- -n b": false,
	} {
		if o := having(&fake{}, "", "").typing(t, line, ""); strings.Contains(o.errs, "only the last one counts") != want {
			t.Errorf("%s says %q", line, o.errs)
		}
	}
}

func TestRunTakesDockersForm(t *testing.T) {
	const app = "spec.containers.app."
	for _, rest := range []string{"x:1 sh -c true", "x:1 -- sh -c true", "-- x:1 sh -c true", "--image x:1 -- sh -c true"} {
		var got *apiv1.ApplyRequest
		taker(&got).typing(t, "run -d --name web -p 81:80 -p 127.0.0.1:91:90 "+rest, "").wantOut(t)
		wantEdits(t, got, &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_APPLY, Key: web(), MustNotExist: true, Fields: api.Fields{
			app + "image": api.Str("x:1"), app + "args": api.List("sh", "-c", "true"),
			app + "ports.port-81": "80", app + "hostPorts.port-81": "81", app + "ports.port-91": "90", app + "loopbackPorts.port-91": "91",
		}})
	}
}

func TestHintsNameWhatWorks(t *testing.T) {
	inDirectory(t, nil)
	for line, want := range map[string]string{
		"run --name a x:1 --dry-run":       "put flags before the image",
		"run --name a -m 512m x:1":         "--memory 512Mi",
		"run --name a -p 80 x:1":           "as in 8081:8080",
		"run --name a -p 8:1 -p 8:2 x:1":   "given twice",
		"rm -f one":                        "`peer delete one`",
		"create secret generic a":          "`peer secret set SECRET NAME`",
		"create configmap a --from-file=b": configExample,
		"expose deployment a --port 80":    "a Site",
		"set env deployment/a B=c":         "env: {NAME: VALUE}",
		"top web":                          "`peer top pods`",
		"compose pull":                     "has the commands up, down",
		"compose stop":                     "name the project with -n",
	} {
		(&fake{}).typing(t, line, "").wantErr(t, exit.Error, want)
	}

	having(&fake{}, "", "").typing(t, "get svc", "").wantErr(t, exit.OK, "needs no Service")
	taker(new(*apiv1.ApplyRequest)).typing(t, "apply -f -", configExample).wantOut(t, "config/web")
}

func TestTopShowsOneTable(t *testing.T) {
	f := &fake{top: func() (*apiv1.TopResponse, error) {
		return &apiv1.TopResponse{Containers: []*apiv1.ContainerUsage{{Key: web()}}, Machines: []*apiv1.MachineUsage{{Machine: "m7"}}}, nil
	}}
	for word, pods := range map[string]bool{"pods": true, "nodes": false} {
		if out := f.run(t, "top", word).out; strings.Contains(out, "web") != pods || strings.Contains(out, "m7") == pods {
			t.Errorf("top %s prints %q", word, out)
		}
	}
}

func TestWaitTakesKubectlsConditions(t *testing.T) {
	ready := &apiv1.ObjectState{Object: &apiv1.Object{Verdict: "converged"}, Steps: []*apiv1.StepStatus{{Step: "ready", State: "done"}}}
	for condition, state := range map[string]*apiv1.ObjectState{
		"condition=Ready": ready, "condition=available=True": ready, "delete": {Gone: true},
		"condition=complete": {Object: &apiv1.Object{Verdict: "converged", Phase: "completed"}},
	} {
		f := &fake{watch: func(_ context.Context, s *connect.ServerStream[apiv1.ObjectState]) error { return s.Send(state) }}
		f.run(t, "wait", "--for="+condition, "pod/web").wantOut(t)
	}
}

func TestConfigChoosesContexts(t *testing.T) {
	env := map[string]string{"HOME": t.TempDir()}
	for _, line := range []string{"config use-context local -n shop", "config get-contexts"} {
		execute(t, (&fake{}).serve(t), typed{args: strings.Fields(line), env: env}).wantOut(t, "local", "shop")
	}
}

func TestComposeActsOnTheDirectorysProject(t *testing.T) {
	inDirectory(t, map[string]string{"compose.yaml": "name: shop\nservices: {db: {build: .}}"})
	f := having(taker(new(*apiv1.ApplyRequest)), "pod/db pod/shop/db pod/shop/web pod/blog/db", "")
	f.logs = echoKey
	f.exec = func(s *connect.BidiStream[apiv1.ExecInput, apiv1.ExecOutput]) error {
		first, _ := s.Receive()
		input, err := s.Receive()
		said := fmt.Append(nil, client.KeyOf(first.GetStart().GetKey()), first.GetStart().GetArgs(), string(input.GetStdin()))
		return cmp.Or(err, s.Send(&apiv1.ExecOutput{Stdout: said, Exited: true}))
	}

	for line, want := range map[string]string{
		"ps": "shop/web", "stop": "shop/web", "stop db web": "shop/web", "start db": "shop/db", "stop -n blog": "blog/db",
		"logs": "(shop/)", "logs db": "(shop/db)", "exec -T db psql -U me": "shop/db [psql -U me]piped", "exec db -- ls": "[ls]",
	} {
		if o := f.typing(t, "compose "+line, "piped"); o.code != exit.OK || !strings.Contains(o.out, want) || strings.Contains(o.out, "pod/db") {
			t.Errorf("%s: got %+v, want %q", line, o, want)
		}
	}
}

// echoKey answers a request for logs with its namespace and name.
func echoKey(r *apiv1.LogsRequest, s *connect.ServerStream[apiv1.LogLine]) error {
	if r.GetKey().GetNamespace() == api.DefaultNamespace {
		return refusal(connect.CodeNotFound, api.Errorf(api.NotFound, "no such pod"))
	}
	return s.Send(&apiv1.LogLine{Line: fmt.Appendf(nil, "(%s/%s)", r.GetKey().GetNamespace(), r.GetKey().GetName())})
}

func TestLogsFindTheOnlyAppOfAName(t *testing.T) {
	f := having(&fake{logs: echoKey}, "pod/shop/api service/shop/api pod/shop/shop pod/shop/db pod/blog/db", "")
	f.onTerminal(t, "logs api").wantOut(t, "(shop/api)")
	f.onTerminal(t, "logs shop").wantOut(t, "(shop/)")
	f.onTerminal(t, "logs db").wantErr(t, exit.Error, "pod/blog/db", "pod/shop/db")
}

func TestAnAppLeadsToItsVolume(t *testing.T) {
	f := having(&fake{}, "pod/db", "")
	f.status = func(r *apiv1.StatusRequest) (*apiv1.StatusResponse, error) {
		return nil, refusal(connect.CodeNotFound, api.Errorf(api.NotFound, "%s does not exist", client.KeyOf(r.GetKey())))
	}
	get := f.get
	f.get = func(r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
		got, err := get(r)
		for _, o := range got.GetObjects() {
			o.Fields = api.Fields{"spec.containers.app.mounts.d.volume": api.Str("rows")}
		}
		return got, err
	}
	f.typing(t, "volume backup db", "").wantErr(t, exit.Error, "note: this is volume/rows", "volume/rows does not exist")
	f.typing(t, "volume cancel db", "").wantErr(t, exit.Error, "db is an app; name its volume: volume/rows")
}

func TestOnlyDeployWaitsForAMissingImage(t *testing.T) {
	for line, needsImages := range map[string]bool{"apply --wait": true, "compose up -d": true, "deploy": false} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			f := taker(new(*apiv1.ApplyRequest))
			f.status = func(*apiv1.StatusRequest) (*apiv1.StatusResponse, error) {
				return &apiv1.StatusResponse{Objects: []*apiv1.ObjectState{{Object: &apiv1.Object{Key: web()}}}}, nil
			}
			f.judge = func(req *apiv1.JudgeRequest) (*apiv1.JudgeResponse, error) {
				return &apiv1.JudgeResponse{State: "failed", Reason: fmt.Sprint("needs images: ", req.GetNeedsImages())}, nil
			}
			f.typing(t, line+" -f -", webYAML).wantErr(t, exit.Error, fmt.Sprint("needs images: ", needsImages))
		})
	}
}

func TestRunPublishesUDP(t *testing.T) {
	const app = "spec.containers.app."
	var got *apiv1.ApplyRequest
	taker(&got).typing(t, "run -d --name web -p 53:5353 -p 53:5353/udp x:1", "").wantOut(t)
	wantEdits(t, got, &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_APPLY, Key: web(), MustNotExist: true, Fields: api.Fields{
		app + "image": api.Str("x:1"), app + "ports.port-53": "5353", app + "hostPorts.port-53": "53",
		"spec.protocols": api.List("53/tcp", "53/udp"),
	}})
}
