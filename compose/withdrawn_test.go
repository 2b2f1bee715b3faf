package compose

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
)

// routed returns a service with a route for a rule.
func routed(name, rule, more string) string {
	return fmt.Sprintf(`%s: {image: a, expose: [80], labels: {traefik.http.routers.%[1]s.rule: '%s'}, %s}`, name, rule, more)
}

// follow applies files without --prune, and returns the deleted objects. texts has the name of each file, and then its services.
func (l byKind) follow(t *testing.T, o Options, texts ...string) string {
	t.Helper()
	o.Name = "p"
	dir := t.TempDir()
	for file := range slices.Chunk(texts, 2) {
		o.Files = append(o.Files, filepath.Join(dir, file[0]))
		if err := os.WriteFile(filepath.Join(dir, file[0]), []byte("services: {"+file[1]+"}"), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	p, err := Read(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	gone, err := p.Track(t.Context(), l, false)
	if err != nil {
		t.Fatal(err)
	}
	maps.Copy(l, p.Objects)
	for _, key := range gone {
		delete(l, key)
	}
	return fmt.Sprint(gone)
}

func TestASiteFollowsTheFilesThatAnApplyReads(t *testing.T) {
	const main, bare, other = "compose.yaml", "web: {image: a, expose: [80]}", "db: {image: a}"
	const deleted, kept = "[site/p/a-test]", "[]"
	web := routed("web", `Host("a.test")`, "")

	for name, c := range map[string]struct {
		before, after []string
		o             Options
		want          string
		// unrecorded is the result for an inventory without inputs.
		unrecorded string
	}{
		"the labels are removed": {[]string{main, web}, []string{main, bare}, Options{}, deleted, deleted},
		"the host changes":       {[]string{main, web}, []string{main, routed("web", `Host("b.test")`, "")}, Options{}, deleted, deleted},
		"the file is renamed":    {[]string{"docker-compose.yml", web}, []string{main, bare}, Options{}, deleted, deleted},
		"the service is removed": {[]string{main, web + "," + other}, []string{main, other}, Options{}, deleted, kept},
		"a tag's file is omitted": {
			[]string{main, web, "tag.yaml", "web: {image: b}"}, []string{main, bare}, Options{}, deleted, deleted},
		"the labels' file is omitted":   {[]string{main, bare, "live.yaml", web}, []string{main, bare}, Options{}, kept, deleted},
		"the service's file is omitted": {[]string{main, other, "web.yaml", web}, []string{main, other}, Options{}, kept, kept},
		"another file has its name":     {[]string{main, web}, []string{main, other}, Options{}, kept, kept},
		"the service is left out": {
			[]string{main, web + "," + other}, []string{main, bare + "," + other}, Options{Without: []string{"web"}}, kept, kept},
		"its profile is off": {
			[]string{main, web + "," + other}, []string{main, routed("web", `Host("a.test")`, "profiles: [x]") + "," + other},
			Options{}, kept, kept},
		"its profile is off, and its labels are removed": {
			[]string{main, web + "," + other}, []string{main, "web: {image: a, profiles: [x]}," + other}, Options{}, deleted, deleted},
		"its profile is off, and the labels' file is omitted": {
			[]string{main, bare + "," + other, "live.yaml", web}, []string{main, "web: {image: a, profiles: [x]}," + other},
			Options{}, kept, deleted},
		"its profile is off, and its rule lacks a variable": {
			[]string{main, web + "," + other}, []string{main, routed("web", "${RULE:-}", "profiles: [x]") + "," + other}, Options{}, kept, kept},
		"its profile is off, and its labels are in a file": {
			[]string{main, web + "," + other}, []string{main, "web: {image: a, profiles: [x], label_file: web.labels}," + other},
			Options{}, kept, kept},
	} {
		for i, want := range []string{c.want, c.unrecorded} {
			cluster := byKind{}
			cluster.follow(t, Options{}, c.before...)
			if i == 1 {
				delete(cluster[config.Key("p", inventory)], inventoryInputs)
			}
			if got := cluster.follow(t, c.o, c.after...); got != want {
				t.Errorf("%s, case %d: deleted %s, want %s", name, i, got, want)
			}
			if again := cluster.follow(t, c.o, c.after...); again != kept {
				t.Errorf("%s, case %d: the second apply deleted %s", name, i, again)
			}
		}
	}
}

func TestAConfigWhoseFileHasMovedIntoASecretIsNotSaidToHaveLeft(t *testing.T) {
	old := config.Key("p", "my-cnf")
	p := &Project{Namespace: "p", Objects: map[api.Key]api.Fields{secret.Key("p", "compose-my-cnf"): {}}}
	if _, _, err := p.settle(t.Context(), byKind{old: {}}, []string{lineOf(old)}, inputs{}, false); err != nil {
		t.Fatal(err)
	}
	if want := "[config/p/my-cnf is replaced by secret/p/compose-my-cnf; --prune deletes it]"; fmt.Sprint(p.Notes) != want {
		t.Errorf("the notes are %v, want %s", p.Notes, want)
	}
}

func TestASiteThatWasAppliedAsASpecStays(t *testing.T) {
	const bare = "web: {image: a, expose: [80]}"
	cluster, key := byKind{}, siteKey("p", "a.test")
	cluster.follow(t, Options{}, "compose.yaml", routed("web", `Host("a.test")`, ""))

	for _, o := range []Options{{Beside: []api.Spec{{Key: key, Fields: cluster[key]}}}, {}} {
		if got := cluster.follow(t, o, "compose.yaml", bare); got != "[]" {
			t.Errorf("deleted %s", got)
		}
	}
}

func TestARouteLeavesASiteThatItSharesWithAServiceThatIsLeftOut(t *testing.T) {
	web := routed("web", `Host("a.test")`, "")
	cluster := byKind{}
	cluster.follow(t, Options{}, "compose.yaml", web+","+routed("admin", `Host("a.test") && PathPrefix("/admin")`, ""))
	cluster.follow(t, Options{Without: []string{"web"}}, "compose.yaml", web+", admin: {image: a, expose: [80]}")

	if got := servicesOf(cluster[siteKey("p", "a.test")]); fmt.Sprint(got) != "[web]" {
		t.Errorf("the site leads to %v", got)
	}
}

func TestAnAllowFollowsTheFilesUnlessSomethingThatStaysNeedsIt(t *testing.T) {
	const networks = "}\nnetworks: {back: {}"
	const db, web = ", db: {image: a, networks: [back]}" + networks, "web: {image: a, expose: [80]}"
	own := api.Key{Kind: "Site", Namespace: "p", Name: "own"}

	for name, c := range map[string]struct {
		after string
		site  api.Fields
		want  string
	}{
		"the labels are removed": {web + db, nil, "[site/p/a-test allow/p/clients-web]"},
		"a person's site":        {web + db, api.Fields{"spec.hosts": `["b.test"]`, "spec.to": `"web:80"`}, "[site/p/a-test]"},
		"the networks are removed": {
			web + ", db: {image: a}", nil, "[site/p/a-test allow/p/clients-web allow/p/network-back allow/p/network-default]"},
		"a workload stays": {web, nil, "[site/p/a-test allow/p/clients-web allow/p/network-default]"},
	} {
		cluster := byKind{}
		cluster.follow(t, Options{}, "compose.yaml", routed("web", `Host("a.test")`, "")+db)
		if c.site != nil {
			cluster[own] = c.site
		}
		if got := cluster.follow(t, Options{}, "compose.yaml", c.after); got != c.want {
			t.Errorf("%s: deleted %s, want %s", name, got, c.want)
		}
	}
}
