package cli

import (
	"maps"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/exit"
)

func TestEveryCommandThatNamesObjectsHasANamespace(t *testing.T) {
	namesObjects := regexp.MustCompile(`\b(OBJ|APP|PROJECT|SECRET|VOLUME|JOB|ALERT)\b`)
	var visit func(*cobra.Command)
	visit = func(cmd *cobra.Command) {
		if namesObjects.MatchString(cmd.Use) || cmd.Flag("project") != nil || cmd.Flag("container") != nil {
			if f := cmd.Flag("namespace"); f == nil || f.Shorthand != "n" {
				t.Errorf("%s lacks -n", cmd.UseLine())
			}
		}
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
	}
	visit(rootCommand(quiet(func(string) string { return "" })))
}

// editedKeys returns the objects of a change set, separated by spaces.
func editedKeys(req *apiv1.ApplyRequest) string {
	var keys []string
	for _, e := range req.GetEdits() {
		keys = append(keys, client.KeyOf(e.GetKey()).String())
	}
	return strings.Join(keys, " ")
}

func TestTheNamespaceFlagPlacesNames(t *testing.T) {
	var got *apiv1.ApplyRequest
	f := having(taker(&got), "pod/web deployment/shop/web deployment/blog/web", "")
	for line, want := range map[string]string{
		"delete web":                         "pod/web",
		"delete web -n shop":                 "deployment/shop/web",
		"-n shop delete shop/web":            "deployment/shop/web",
		"delete config/a pool/lan -n shop":   "config/shop/a pool/lan",
		"delete cm a b -n shop":              "config/shop/a config/shop/b",
		"scale web 2 -n shop":                "deployment/shop/web",
		"run a --image localhost/a:1 -nshop": "pod/shop/a",
	} {
		f.run(t, strings.Fields(line)...).wantOut(t)
		if editedKeys(got) != want {
			t.Errorf("%s changes %s, want %s", line, editedKeys(got), want)
		}
	}

	for line, want := range map[string]string{
		"delete blog/web -n shop": "is in the namespace blog, but -n names shop",
		"delete web --namespace=": "-n is empty",
		"delete web -n a/b":       "-n: ",
		"get pods -A -n shop":     "give one of them",
		"logs web -n 20":          "--tail 20",
	} {
		f.run(t, strings.Fields(line)...).wantErr(t, exit.Error, want)
	}
	f.run(t, "get", "deployment/blog/web", "-n", "shop", "-o", "name").wantOut(t, "deployment/shop/web")
}

// inContext runs a command line in the context local of a home directory, whose peer is the fake.
func (f *fake) inContext(t *testing.T, home, input, line string) outcome {
	t.Helper()
	return f.withEnv(t, map[string]string{"HOME": home}, input, line)
}

// withEnv runs a command line with the context or token of an environment, but with the fake as its peer.
func (f *fake) withEnv(t *testing.T, chosen map[string]string, input, line string) outcome {
	t.Helper()
	env := map[string]string{client.SocketEnv: f.serve(t)}
	var out, errs buffer
	c := quiet(func(name string) string { return env[name] })
	c.Term.In, c.Term.Out, c.Term.Errs, c.Clock.Now = strings.NewReader(input), &out, &errs, time.Now
	c.Term.Clock = c.Clock

	c.Conn.Peer()
	delete(env, client.SocketEnv) // the client stays, and the context applies
	maps.Copy(env, chosen)
	if rest, ok := strings.CutPrefix(line, "button: "); ok {
		c, line = c.Fork(c.Term.In, &out), rest
	}
	code := runLine(t.Context(), c, strings.Fields(line))
	return outcome{code, out.String(), errs.String()}
}

func TestADefaultNamespacePlacesNames(t *testing.T) {
	var got *apiv1.ApplyRequest
	f, home := having(taker(&got), "pod/web pod/shop/web pod/blog/web config/c machine/m1", ""), t.TempDir()
	f.inContext(t, home, "", "context use local -n shop").wantOut(t, "NAMESPACE", "shop")

	const spec = "{kind: Config, name: c, spec: {values: {a: b}}}"
	exported := f.inContext(t, home, "", "get config/default/c -o yaml").out
	for _, c := range []struct{ line, input, want string }{
		{"delete web", "", "pod/shop/web"},
		{"delete pod web", "", "pod/shop/web"},
		{"delete web -n blog", "", "pod/blog/web"},
		{"delete blog/web", "", "pod/blog/web"},
		{"delete pod/default/web", "", "pod/web"},
		{"delete pod/web -n shop", "", "pod/shop/web"},
		{"delete pod web -n default", "", "pod/web"},
		{"secret rm registries", "", "secret/registries"},
		{"button: delete web", "", "pod/web"},
		{"secret rm db", "", "secret/shop/db"},
		{"secret rm secret/db", "", "secret/shop/db"},
		{"apply -f -", spec, "config/shop/c"},
		{"delete -f - -n blog", spec, "config/blog/c"},
		{"apply -f -", exported, "config/c"},
	} {
		f.inContext(t, home, c.input, c.line).wantOut(t)
		if editedKeys(got) != c.want {
			t.Errorf("%+v changes %s", c, editedKeys(got))
		}
	}
	f.inContext(t, home, spec, "apply -f -").wantErr(t, exit.OK, "are in shop, your default")
	f.inContext(t, home, strings.Replace(spec, "name: c", "name: registries", 1), "apply -f -").wantErr(t, exit.Error, "the whole cluster")
	f.inContext(t, home, exported, "apply -f - -n blog").wantErr(t, exit.Error, "but -n names blog")

	if o := f.inContext(t, home, "", "get pods -o name"); o.out != "pod/shop/web\n" {
		t.Errorf("the list is %+v", o)
	}
	f.inContext(t, home, "", "get pods -A -o name").wantOut(t, "pod/blog/web")
	f.inContext(t, home, "", "get nodes -o name").wantOut(t, "machine/m1")
	f.inContext(t, home, "", "context use local -A").wantOut(t)
	f.inContext(t, home, "", "get pods -o name").wantOut(t, "pod/blog/web")
}

func TestAProjectIsAName(t *testing.T) {
	var got *apiv1.ApplyRequest
	f := having(taker(&got), "deployment/shop/my-db deployment/shop/web job/shop/migrate config/shop/c pod/blog pod/blog/web", "")
	for line, want := range map[string]string{
		"stop shop":           "deployment/shop/my-db deployment/shop/web",
		"stop shop/my_db":     "deployment/shop/my-db",
		"stop blog":           "pod/blog",
		"stop namespace/blog": "pod/blog/web",
		"stop shop -n blog":   "pod/blog/shop",
	} {
		f.run(t, strings.Fields(line)...).wantOut(t)
		if editedKeys(got) != want {
			t.Errorf("%s changes %s, want %s", line, editedKeys(got), want)
		}
	}

	f.run(t, "get", "ns").wantOut(t, "blog", "default", "shop")
	f.run(t, "job", "ls", "-o", "name").wantOut(t, "job/shop/migrate")
	f.run(t, "switch", "shop", "deleted").wantErr(t, exit.Error, "can only be stopped and started")
	f.run(t, "delete", "shop").wantErr(t, exit.Error, "shop is a project")
}

func TestDependenciesMoveWithTheirSpec(t *testing.T) {
	var got *apiv1.ApplyRequest
	const spec = `{kind: Pod, name: a, spec: {dependsOn: [job/migrate, pod/default/db, machine/m1], containers: {app: {image: a}}}}`
	having(taker(&got), "", "").inContext(t, t.TempDir(), spec, "apply -f - -n blog").wantOut(t)

	if names := got.GetEdits()[0].GetFields()["spec.dependsOn"]; names != `["job/blog/migrate","pod/default/db","machine/m1"]` {
		t.Errorf("it depends on %s", names)
	}
}

func TestKindAndNameWorkBeforeOtherArguments(t *testing.T) {
	for _, line := range []string{"scale deployment web --replicas 2", "scale deploy web 2", "roll deploy web 50%", "stop deploy web"} {
		var got *apiv1.ApplyRequest
		having(taker(&got), "deployment/web", "").typing(t, line, "").wantOut(t)
		if editedKeys(got) != "deployment/web" {
			t.Errorf("%s changes %s", line, editedKeys(got))
		}
	}
}
