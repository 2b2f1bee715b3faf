package compose

import (
	"context"
	"maps"
	"os"
	"path"
	"path/filepath"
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
	// tenants holds the namespaces that each other user may change.
	tenants map[string][]string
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
	if r.GetUser() != "" {
		covers := func(pattern string) bool {
			matches, _ := path.Match(pattern, r.GetObjectNamespace())
			return matches
		}
		return &apiv1.CanResponse{Allowed: slices.ContainsFunc(h.tenants[r.GetUser()], covers)}, nil
	}
	return &apiv1.CanResponse{Allowed: !slices.Contains(h.foreign, r.GetObjectNamespace())}, nil
}

func (h homelab) Users(context.Context, *apiv1.UsersRequest) (*apiv1.UsersResponse, error) {
	all := &apiv1.UsersResponse{}
	for name, namespaces := range h.tenants {
		user := &apiv1.UserInfo{Name: name}
		for _, namespace := range namespaces {
			user.Roles = append(user.Roles, &apiv1.UserRole{Namespace: namespace})
		}
		all.Users = append(all.Users, user)
	}
	return all, nil
}

// apply applies a project whose service is on a network, and checks its links.
func (h homelab) apply(t *testing.T, name, network, want string) *Project {
	t.Helper()
	p := h.applyFile(t, "", "{name: "+name+", networks: {net: "+network+"}, services: {main: {image: a, networks: [net]}}}")
	if got := strings.ReplaceAll(linksOf(p, "main"), "/shared", ""); got != want {
		t.Errorf("%s on the network %s has the links %q, want %q", name, network, got, want)
	}
	return p
}

func linksOf(p *Project, service string) string {
	return strings.Join(p.Objects[api.Key{Kind: "Service", Namespace: p.Namespace, Name: service}].Strings(servicekind.FieldLinks), " ")
}

func wantNote(t *testing.T, p *Project, want string) {
	t.Helper()
	if !strings.Contains(strings.Join(p.Notes, "\n"), want) {
		t.Errorf("the notes of %s are %q, want one with %q", p.Namespace, p.Notes, want)
	}
}

// applyFile applies a file in the directory shop. The name may be empty.
func (h homelab) applyFile(t *testing.T, name, text string) *Project {
	t.Helper()
	file := t.TempDir() + "/shop/compose.yaml"
	if err := os.Mkdir(filepath.Dir(file), 0o700); err != nil {
		t.Fatal(err)
	}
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
	h.apply(t, "guest", "{external: true, name: wiki_net}", "wiki/wiki_net")
	h.apply(t, "early", "{external: true, name: late_net}", "")
	h.apply(t, "late", "{}", "early/late_net")
	h.apply(t, "late", "{}", "early/late_net")
}

func TestAnApplyLinksOnlyProjectsWithTheSameWriters(t *testing.T) {
	h := homelab{objects: map[api.Key]api.Fields{}, tenants: map[string][]string{"ada": {"blog", "shop"}}}
	h.apply(t, "blog", externalNetwork, "")
	wantNote(t, h.apply(t, "db", externalNetwork, ""), "some user may change only one")
	h.apply(t, "shop", externalNetwork, "blog")

	h.objects[api.Key{Kind: "Service", Namespace: "db", Name: "main"}][servicekind.FieldLinks] = api.List("blog/shared")
	h.apply(t, "db", externalNetwork, "blog")

	h.apply(t, "shop", "{external: true, name: bank_net}", "")
	h.apply(t, "bank", "{}", "")
}

func TestAnApplyCountsTheWritersOfAPattern(t *testing.T) {
	h := homelab{objects: map[api.Key]api.Fields{}, tenants: map[string][]string{"ci": {"shop-pr-*"}}}
	h.apply(t, "shop-pr-1", externalNetwork, "")
	wantNote(t, h.apply(t, "shop", externalNetwork, ""), "some user may change only one")
	h.apply(t, "shop-pr-2", externalNetwork, "shop-pr-1")
}

func TestAnApplyListsTheNamesThatItSharesAndThoseThatItDoesNot(t *testing.T) {
	h := homelab{objects: map[api.Key]api.Fields{}}
	h.applyFile(t, "", "{networks: {net: "+externalNetwork+"}, services: {db: {image: a, networks: {net: {aliases: [db.test]}}}}}")
	h.apply(t, "wiki", externalNetwork, "shop")

	p := h.apply(t, "blog", externalNetwork, "shop wiki")
	wantNote(t, p, "shares its names (main) with shop (db) and wiki (main);")
	leavesOut(t, p, "only in its own project: db.test of shop;")
}

func TestAnApplyLinksOnlyProjectsThatItsAuthorMayChange(t *testing.T) {
	admin := homelab{objects: map[api.Key]api.Fields{}}
	tenant := homelab{objects: admin.objects, foreign: []string{"db"}}
	admin.apply(t, "db", externalNetwork, "")
	if p := tenant.apply(t, "wiki", externalNetwork, ""); !strings.Contains(strings.Join(p.Notes, "\n"), "no names with db/shared") {
		t.Errorf("the notes are %q, want one with the name that works", p.Notes)
	}

	admin.apply(t, "wiki", externalNetwork, "db")
	tenant.apply(t, "wiki", externalNetwork, "db")
	admin.remove("db") // as if the tenant can't read it
	tenant.apply(t, "wiki", externalNetwork, "db")
}

func TestALinkIsForOneNetwork(t *testing.T) {
	h := homelab{objects: map[api.Key]api.Fields{}}
	p := h.applyFile(t, "", `{name: tenant, networks: {proxy: {external: true}, other: {external: true}},
  services: {smtp: {image: a, networks: [proxy]}, nas: {image: a, networks: [other]}}}`)
	wantNote(t, p, "SERVICE.PROJECT")

	for _, settings := range []string{"{}", "{external: true, name: shop_default}"} {
		h.remove("shop")
		p = h.applyFile(t, "", "{networks: {proxy: {external: true}, default: "+settings+
			"}, services: {web: {image: a, networks: [proxy, default]}, worker: {image: a}}}")
		if web, worker := linksOf(p, "web"), linksOf(p, "worker"); web != "tenant/proxy" || worker != "" {
			t.Errorf("web has the links %q and worker %q, want only tenant/proxy for web", web, worker)
		}
		wantNote(t, p, "shares its names (web) with tenant (smtp)")
	}
}

func TestACopyOfAProjectIsNeverLinked(t *testing.T) {
	const rest = "networks: {net: " + externalNetwork + "}, services: {db: {image: a, networks: [net]}}}"
	for _, text := range []string{"{" + rest, "{name: prod, " + rest, "{name: '${UNSET:-prod}', " + rest} {
		h := homelab{objects: map[api.Key]api.Fields{}}
		own := h.applyFile(t, "", text).Namespace
		staging := h.applyFile(t, "staging", text)
		wantNote(t, staging, "counts as a copy")
		if links := linksOf(staging, "db") + linksOf(h.applyFile(t, own, text), "db"); links != "" {
			t.Errorf("%s and its copy have the links %q, want none", own, links)
		}
		h.apply(t, "wiki", externalNetwork, own)
	}
}

func TestAnApplyWarnsOfANameThatBecomesAmbiguous(t *testing.T) {
	const rest = ", networks: {net: " + externalNetwork + "}, services: {db: {image: a, networks: [net]}}}"
	h := homelab{objects: map[api.Key]api.Fields{}}
	h.applyFile(t, "", "{name: first"+rest)
	h.apply(t, "wiki", externalNetwork, "first")
	wantNote(t, h.applyFile(t, "", "{name: second"+rest), "in wiki, the name db now leads to no service, since first and second offer it")
}

func TestTheNameInTheEnvFileIsAProjectsOwn(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		".env":         "COMPOSE_PROJECT_NAME=prod\n",
		"compose.yaml": "{networks: {net: " + externalNetwork + "}, services: {db: {image: a, networks: [net]}}}",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	for name, want := range map[string]bool{"": false, "prod": false, "staging": true} {
		p, err := Read(t.Context(), Options{Files: []string{filepath.Join(dir, "compose.yaml")}, Name: name})
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Contains(strings.Join(p.Notes, "\n"), "counts as a copy"); got != want {
			t.Errorf("under the name %q, the project is a copy: %v, want %v", name, got, want)
		}
	}
}

func TestAnApplyKeepsTheLinksThatAPersonWrote(t *testing.T) {
	const text = "{networks: {net: " + externalNetwork + "}, services: {main: {image: a, networks: [net]}}}"
	for _, name := range []string{"shop", "staging"} {
		for _, link := range []string{"db", "db/shared"} {
			h := homelab{objects: map[api.Key]api.Fields{}, foreign: []string{"db"}}
			h.apply(t, "db", externalNetwork, "")
			h.applyFile(t, name, text)
			h.objects[api.Key{Kind: "Service", Namespace: name, Name: "main"}][servicekind.FieldLinks] = api.List(link)
			if got := linksOf(h.applyFile(t, name, text), "main"); got != link {
				t.Errorf("%s has the links %q, want %q", name, got, link)
			}
		}
	}
}
