package compose

import (
	"context"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	servicekind "starling.dev/starling/kinds/service"
)

// homelab is a cluster with several projects, as one person sees it.
type homelab struct {
	objects map[api.Key]api.Fields
	// foreign lists the namespaces that the person may not change.
	foreign []string
}

func (h homelab) Get(_ context.Context, r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
	got := &apiv1.GetResponse{}
	for key, f := range h.objects {
		if key.Kind == r.GetKind() && (r.GetName() == "" || (key.Name == r.GetName() && key.Namespace == r.GetNamespace())) {
			got.Objects = append(got.Objects, &apiv1.Object{Key: client.KeyTo(key), Fields: f, Status: f})
		}
	}
	return got, nil
}

func (h homelab) Can(_ context.Context, r *apiv1.CanRequest) (*apiv1.CanResponse, error) {
	return &apiv1.CanResponse{Allowed: !slices.Contains(h.foreign, r.GetObjectNamespace())}, nil
}

// apply applies a project whose service is on a network, and checks its links.
func (h homelab) apply(t *testing.T, name, network, want string) *Project {
	t.Helper()
	file, text := t.TempDir()+"/compose.yaml", "{networks: {net: "+network+"}, services: {main: {image: a, networks: [net]}}}"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	p, err := Read(t.Context(), Options{Files: []string{file}, Name: name})
	if err == nil {
		_, err = p.Track(t.Context(), h, false)
	}
	if err != nil {
		t.Fatal(err)
	}

	maps.Copy(h.objects, p.Objects)
	links := p.Objects[api.Key{Kind: "Service", Namespace: name, Name: "main"}].Strings(servicekind.FieldLinks)
	if got := strings.Join(links, " "); got != want {
		t.Errorf("%s on the network %s has the links %q, want %q", name, network, got, want)
	}
	return p
}

func (h homelab) remove(project string) {
	maps.DeleteFunc(h.objects, func(key api.Key, _ api.Fields) bool { return key.Namespace == project })
}

const externalNetwork = "{external: true, name: shared}"

func TestTheLaterProjectOnANetworkLinksTheEarlierOnes(t *testing.T) {
	h := homelab{objects: map[api.Key]api.Fields{}}
	h.apply(t, "wiki", externalNetwork, "")
	h.apply(t, "db", "{name: shared}", "wiki")
	h.apply(t, "wiki", externalNetwork, "")
	h.apply(t, "db", "{name: shared}", "wiki")
	h.apply(t, "blog", externalNetwork, "db wiki")

	h.apply(t, "wiki", "{}", "")
	h.apply(t, "blog", externalNetwork, "db wiki") // a rollback may bring it back
	h.remove("db")
	h.apply(t, "blog", externalNetwork, "wiki")
	h.apply(t, "guest", "{external: true, name: wiki_net}", "wiki")
	h.apply(t, "early", "{external: true, name: late_net}", "")
	h.apply(t, "late", "{}", "")
}

func TestAnApplyLinksOnlyProjectsThatItsAuthorMayChange(t *testing.T) {
	admin := homelab{objects: map[api.Key]api.Fields{}}
	tenant := homelab{objects: admin.objects, foreign: []string{"db"}}
	admin.apply(t, "db", externalNetwork, "")
	if p := tenant.apply(t, "wiki", externalNetwork, ""); !strings.Contains(strings.Join(p.Notes, "\n"), "SERVICE.db") {
		t.Errorf("the notes are %q, want one with the name that works", p.Notes)
	}

	admin.apply(t, "wiki", externalNetwork, "db")
	tenant.apply(t, "wiki", externalNetwork, "db")
	admin.remove("db") // as if the tenant can't read it
	tenant.apply(t, "wiki", externalNetwork, "db")
}

func TestAProjectAppliesWithoutLinksBesideAnOlderPeer(t *testing.T) {
	h := homelab{objects: map[api.Key]api.Fields{}}
	h.apply(t, "db", externalNetwork, "")
	h.objects[api.Key{Kind: "Machine", Name: "old"}] = api.Fields{"status.version": api.Str("0.3.0")}
	if p := h.apply(t, "wiki", externalNetwork, ""); !strings.Contains(strings.Join(p.Omitted, "\n"), "SERVICE.PROJECT") {
		t.Errorf("left out are %q, want the names of other projects", p.Omitted)
	}
}
