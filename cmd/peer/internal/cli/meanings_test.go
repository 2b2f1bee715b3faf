package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/exit"
	"starling.dev/starling/feature/auth/login"
	"starling.dev/starling/peer/identity"
)

func TestAWriteIsRefusedIfItsNameMayMeanSomethingElse(t *testing.T) {
	var got *apiv1.ApplyRequest
	f := having(taker(&got), "secret/db secret/staging/registries pod/shop/web pod/blog/web", "config/old volume/v job/blog")
	home := t.TempDir()
	file := filepath.Join(home, "compose.yaml")
	if err := os.WriteFile(file, []byte("name: shop\nservices: {web: {image: localhost/a:1}}\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	f.run(t, "stop", "blog").wantErr(t, exit.Error, "was the name of an app", "project/blog")
	f.inContext(t, home, "", "context use local -n staging").wantOut(t)
	for line, want := range map[string]string{
		"delete secret/db":                  "write secret/staging/db or secret/default/db",
		"secret rm registries":              "write secret/default/registries or secret/staging/registries",
		"rollback config/old":               "write config/staging/old or config/default/old",
		"volume discard volume/v m1/1":      "write volume/staging/v or volume/default/v",
		"stop shop":                         "write project/shop",
		"restart shop":                      "write project/shop",
		"switch shop stopped":               "write project/shop",
		"rollback shop --with-data":         "write project/shop",
		"rollback shop --with-data -n a":    "but -n names a",
		"rollback ns/shop --with-data -n a": "but -n names a",
		"rollback 5f0c9a3be1d2 -n a":        "leave out -n",
		"compose down -f " + file:           "add -n shop or -n staging",
	} {
		f.inContext(t, home, "", line).wantErr(t, exit.Error, want)
	}
	if got != nil {
		t.Errorf("%s was changed", editedKeys(got))
	}
	f.inContext(t, home, "", "stop namespace/shop").wantOut(t, "changed")
}

func TestAGuestServiceDoesNotChangeItsHost(t *testing.T) {
	var got *apiv1.ApplyRequest
	f := having(taker(&got), "deployment/shop/vpn", "")
	list := f.get
	f.get = func(r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
		out, err := list(r)
		for _, o := range out.GetObjects() {
			o.Fields = api.Fields{"spec.labels.compose-service": `"vpn"`, "spec.containers.app.image": `"a"`, "spec.containers.web.image": `"b"`}
		}
		return out, err
	}

	for _, line := range []string{"scale shop/web 0", "stop shop/web", "restart shop/web", "roll shop/web 0%", "rollback shop/web"} {
		f.run(t, strings.Fields(line)...).wantErr(t, exit.Error, "runs in deployment/shop/vpn")
	}
	f.run(t, "history", "shop/web").wantOut(t, "of deployment/shop/vpn")
}

func TestATokensNamespaceNarrowsNoList(t *testing.T) {
	token := login.Invitation(identity.ClusterID{}, [32]byte{}, []string{"127.0.0.1:1"})
	token.Seed, token.Namespace = make([]byte, 32), "shop"
	f, env := having(&fake{}, "machine/m1 pod/shop/shop", ""), map[string]string{command.TokenEnv: token.String()}
	f.logs = func(r *apiv1.LogsRequest, _ *connect.ServerStream[apiv1.LogLine]) error {
		if r.GetKey().GetName() != "" {
			t.Errorf("the project's name means %v", r.GetKey())
		}
		return nil
	}

	f.withEnv(t, env, "", "get -o name").wantOut(t, "machine/m1")
	f.withEnv(t, env, "", "get pod/shop -o name").wantOut(t, "pod/shop/shop")
	f.withEnv(t, env, "", "logs shop").wantOut(t)
}

func TestScriptsGetOnlyTheObjectsThatTheyName(t *testing.T) {
	f := having(watching(gone()), "deployment/web deployment/shop/web", "namespace/shop")
	for line, want := range map[string]string{
		"deploy": "deployment/web\n", "deploy -A": "deployment/web\ndeployment/shop/web\n", "shop": "", "namespace/shop": "", "ns": "",
	} {
		if o := f.run(t, strings.Fields("get -o name "+line)...); o.out != want {
			t.Errorf("get %s: %+v", line, o)
		}
	}
	f.run(t, "get", "deploy").wantErr(t, exit.OK, "`peer get deploy -A` lists all")
	f.run(t, "history", "namespace/shop").wantOut(t, "of namespace/shop")

	f.run(t, "wait", "namespace/shop", "--for", "deleted").wantOut(t)
	if f.watched.GetKind() != "Namespace" {
		t.Errorf("wait watches %v", f.watched)
	}
}

func TestAQuestionTakesTheOnlyObjectOfAName(t *testing.T) {
	f, _ := servingShop()
	having(f, "machine/m2 deployment/shop/web site/shop/web pod/a/db pod/b/db site/old", "pod/old")
	for line, want := range map[string]string{
		"m2": "machine/m2", "web": "deployment/shop/web", "web -n a": "pod/a/web", "db": "pod/db", "old": "pod/old",
	} {
		if o := f.onTerminal(t, "why "+line); !strings.Contains(o.out, "about "+want) {
			t.Errorf("why %s: %+v", line, o)
		}
	}
	for _, verb := range []string{"status", "history"} {
		f.onTerminal(t, verb+" m2").wantErr(t, exit.OK, "note: this is machine/m2")
	}
	f.run(t, "why", "web").wantErr(t, exit.Blocked, "another namespace has")
	f.onTerminal(t, "why web --strict").wantErr(t, exit.Blocked, "another namespace has")
}

func TestAMistypedNameListsAllObjectsOnce(t *testing.T) {
	f, lists := having(&fake{}, "pod/web", ""), make(chan *apiv1.GetRequest, 10)
	list := f.get
	f.get = func(r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
		if r.GetKind()+r.GetNamespace()+r.GetName() == "" {
			lists <- r
		}
		return list(r)
	}

	f.run(t, "history", "other").wantErr(t, exit.Error, "does not exist")
	if n := len(lists); n != 1 || len((<-lists).GetPaths()) == 0 {
		t.Errorf("there were %d lists, want one with few fields", n)
	}
}

func TestRollbackKeepsItsDetailsOutOfAPipe(t *testing.T) {
	f := &fake{rollback: func(*apiv1.RollbackRequest) (*apiv1.ApplyResponse, error) {
		return &apiv1.ApplyResponse{Outcomes: []*apiv1.Outcome{{Key: web(), Result: "changed", Rev: "3", Restored: "1", Changes: "env"}}}, nil
	}}
	o := f.run(t, "rollback", "pod/web")
	o.wantOut(t, "pod/web changed (revision 3)\n")
	o.wantErr(t, exit.OK, "pod/web: restored revision 1; env\n")
}
