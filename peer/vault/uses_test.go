package vault

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/lifecycle"
)

func TestAMemberUsesTheSecretsOfItsOwnPodsAndVolumesAndOfSites(t *testing.T) {
	c := kindtest.NewCluster()
	add := func(kind, name, machine string, f api.Fields) {
		placed := map[string]lifecycle.Result{"schedule": {Outputs: lifecycle.Outputs{"status.machine": api.Str(machine)}}}
		c.All = append(c.All, &lifecycle.Object{Key: api.Key{Kind: kind, Namespace: "shop", Name: name}, Fields: f, Results: placed})
	}
	for _, machine := range []string{"a", "b"} {
		add("Pod", machine, machine, api.Fields{
			"spec.containers.app.env.A":           api.Str("${secret/env-" + machine + ":x} ${config/settings:x}"),
			"spec.containers.app.mounts.m.secret": api.Str("files-" + machine),
		})
		add("Volume", machine, machine, api.Fields{"spec.backup.secret": api.Str("backups-" + machine)})
	}
	add("Site", "www", "", api.Fields{
		"spec.tls.acme.email": `"a@shop.test"`, "spec.tls.acme.dns.secret": `"dns-token"`,
		"spec.routes.admin.auth.basic": `"staff"`, "spec.https.trust": `"roots"`,
	})

	report := func(reported int) {
		for _, machine := range c.Objects("Machine") {
			maps.Copy(machine.Results["inventory"].Outputs, api.Fields{"status.version": `"1"`, level.Field: api.Int(reported)})
		}
	}
	report(level.Privacy)
	var names []string
	for key, values := range usedOn(c, "b") {
		names = append(names, strings.TrimSuffix(key.Name+":"+strings.Join(values, ","), ":"))
	}
	slices.Sort(names)
	if want := "[backups-b env-b:x files-b log-shipping registries roots staff www-acme]"; fmt.Sprint(names) != want {
		t.Errorf("it uses %v, want %s", names, want)
	}

	report(level.Privacy - 1)
	if used := usedOn(c, "b"); used != nil {
		t.Errorf("beside an older manager, it keeps only %v", used)
	}
}

func TestAMemberUsesOnlyTheValuesThatItsPodsName(t *testing.T) {
	named, mounted := secret.Key("shop", "variables"), secret.Key("shop", "files")
	a := allowance{used: map[api.Key][]string{named: {"WEB"}, mounted: {"", "WEB"}}}
	r := Refs{names: map[string][]string{"old": {"WEB"}, "new": {"WEB"}, "db": {"DB"}, "renamed": {"DB", "WEB"}}}
	refs := []string{"old", "new", "db", "renamed", "unknown"}

	if used, unused := a.split(named, r, refs); fmt.Sprint(used, unused) != "[old new renamed] [db unknown]" {
		t.Errorf("it uses %v, and not %v", used, unused)
	}
	if used, _ := a.split(mounted, r, refs); !slices.Equal(used, refs) {
		t.Errorf("of a mounted secret, it uses only %v", used)
	}
}
