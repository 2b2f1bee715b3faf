package dashboard

import (
	"fmt"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/web"
	"starling.dev/starling/kinds"
)

func TestTheFormCreatesValidObjectsAndOverwritesNone(t *testing.T) {
	const password = "pa$$=word"
	for want, app := range map[string]web.App{
		"deployment/a":        {Port: 5432, Volume: "/data/", Variables: "# none\n\nDB_PASSWORD=${secret/db:password}\nAPI_KEY="},
		"deployment/a site/a": {Port: 80, Host: "*"},
		"deployment/p/a site/p/a secret/p/a-variables": {
			Project: "p", Port: 80, Host: "A.example.com", Email: "ada@example.com", Variables: "A=b\r\nDB_PASSWORD=" + password,
		},
	} {
		app.Name, app.Image = "a", "nginx"
		got, err := translateApp(app)
		if err != nil {
			t.Fatal(err)
		}

		var keys []string
		for _, e := range got.Edits {
			key := client.KeyOf(e.GetKey())
			keys = append(keys, key.String())
			if !e.GetMustNotExist() || strings.Contains(fmt.Sprint(e.GetFields()), password) != (key.Kind == "Secret") {
				t.Errorf("%s: %v", key, e)
			}
			if _, problems := kinds.Catalog().Normalize(key.Kind, e.GetFields()); len(problems) > 0 && key.Kind != "Secret" {
				t.Errorf("%s: %v", key, problems)
			}
		}
		if strings.Join(keys, " ") != want {
			t.Errorf("got %v, want %s", keys, want)
		}
	}
}

func TestTheFormRefusesWithoutQuotingValues(t *testing.T) {
	for want, app := range map[string]web.App{
		"needs a port": {Host: "a.example.com"},
		"no source":    {Volume: "data:/data"},
		"line 1":       {Variables: "export A=hunter2"},
		"line 2":       {Variables: "A=b\nhunter2"},
	} {
		if _, err := translateApp(app); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", want, err)
		}
	}
}

func TestTheFormReadsVariablesAsPeopleWriteThem(t *testing.T) {
	for text, c := range map[string]struct{ value, note string }{
		`A="x y"`:                     {value: "x y"},
		`A='"x"'`:                     {value: `"x"`},
		`A="x" and "y"`:               {value: `"x" and "y"`},
		"\ufeffA=1\rB=2":              {value: "1"},
		"A=pa$$word#1":                {value: "pa$$word#1"},
		"A=${B}/x":                    {"${B}/x", "is not replaced"},
		"A=$B\nB=1":                   {"$B", "is not replaced"},
		"A=1 # one":                   {"1 # one", "from # on"},
		"A=db://a:${config/a:b}@db/x": {value: "db://a:${config/a:b}@db/x"},

		"A=ada:a-long-password@db\nPASSWORD='a-long-password'": {"${secret/a-variables:A}", "A, PASSWORD"},
	} {
		got, err := translateApp(web.App{Name: "a", Image: "a", Variables: text})
		if err != nil {
			t.Fatal(err)
		}
		value, notes := api.Fields(got.Edits[0].GetFields()).String(envField+".A"), strings.Join(got.Notes, "\n")
		if value != c.value || !strings.Contains(notes, c.note) || (notes == "") != (c.note == "") {
			t.Errorf("%q gives %q, with the notes %q", text, value, notes)
		}
	}
}

func TestTheFormReusesOnlyASiteThatServesNothingElse(t *testing.T) {
	key := func(kind string) api.Key { return api.Key{Kind: kind, Namespace: "p", Name: "a"} }
	own, other := api.Str("a:http"), api.Str("b:http")
	for name, objects := range map[string]existing{
		"left over":     {key("Site"): {"spec.to": own}},
		"another app":   {key("Site"): {"spec.to": other}},
		"another route": {key("Site"): {"spec.to": own, "spec.routes.b.path": api.Str("/b"), "spec.routes.b.to": other}},
		"a service":     {key("Site"): {"spec.to": own}, key("Service"): {}},
	} {
		got, err := translateApp(web.App{Project: "p", Name: "a", Image: "a", Port: 80, Host: "a.example.com"})
		if err != nil {
			t.Fatal(err)
		}

		objects.reuseLeftovers(&got)
		if !got.Edits[0].GetMustNotExist() || got.Edits[1].GetMustNotExist() == (name == "left over") {
			t.Errorf("%s: %v", name, got.Edits)
		}
		if unset := got.Edits[1].GetUnset(); len(unset) > 0 {
			t.Errorf("%s: the site loses %v", name, unset)
		}
	}
}
