package cli

import (
	"regexp"
	"strings"
	"testing"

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
