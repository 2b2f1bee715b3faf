package claims_test

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"starling.dev/starling/internal/claims"
	"starling.dev/starling/test/manual"
)

var rewriteDocs = flag.Bool("rewrite-docs", false, "rewrite docs/reference/machine.md")

const (
	referenceHead = `# A peer's claims on its machine

<!-- Generated from internal/claims; a test keeps it current. -->

A machine needs Linux ` + claims.OldestKernel + ` or later, with IPv6 on its loopback interface.
Its uplink needs IPv6 only to reach a machine without a tunnel. ` + "`peer doctor`" + ` reports conflicts.
`
	aboutRanges = `Each machine uses the same ranges, behind its own address. Only the addresses in use have routes, so the
machine still reaches other computers in these ranges. The pods' IPv6 range is a random /48 of fd00::/8.
If a VPN's routing rule takes these addresses, the doctor prints a rule that exempts them and leaves the rest to the VPN.

`
	aboutSysctls = "The peer sets these again if something resets them. A machine that did not forward before forwards only\n" +
		"for pods and for other programs' bridges, unless its peer has the flag `--router`.\n" +
		"`peer doctor` says how many packets that has dropped.\n" +
		"It also turns IPv6 on again for its own links.\n\n"
	aboutLinks = "The peer also owns the nftables tables whose names begin with `" + claims.Table + "`.\n" +
		"It restores them and its routes.\n\n"
	aboutPackages = "If programs are missing, `peer machine add` installs the packages with the first two needs.\n\n"
)

func section(title, about string, columns ...string) string {
	return "\n## " + title + "\n\n" + about + row(columns...) + strings.Repeat("|---", len(columns)) + "|\n"
}

func row(cells ...string) string { return "| " + strings.Join(cells, " | ") + " |\n" }

func portRow(p claims.Port) string {
	name := fmt.Sprint(strings.ToUpper(strings.Join(p.Protocols, ", ")), " ", p.Number)
	if p.Last != 0 {
		name += fmt.Sprint(" to ", p.Last)
	}
	if len(p.Spare) > 0 {
		name += fmt.Sprintf(" (spare: %d to %d)", p.Spare[0], p.Spare[len(p.Spare)-1])
	}

	flag := ""
	if p.Flag != "" {
		flag = "`" + p.Flag + "`"
	}
	return row(name, p.For, flag, cmp.Or(p.IfTaken, "the peer does not start"))
}

func TestReferenceIsCurrent(t *testing.T) {
	page := referenceHead + section("Ports", "", "port", "for", "flag", "if it is taken")
	for _, p := range claims.Ports() {
		page += portRow(p)
	}

	page += section("Address ranges", aboutRanges, "range", "for")
	for _, r := range claims.Ranges() {
		page += row(r.Name, r.For)
	}

	page += section("Sysctls", aboutSysctls, "setting", "value", "for")
	for _, s := range claims.Sysctls() {
		page += row("`"+strings.ReplaceAll(s.Key, "/", ".")+"`", s.Value, s.For)
	}

	page += section("Links", aboutLinks, "link", "for")
	for _, l := range claims.Links() {
		page += row("`"+l.Name+"`", l.For)
	}

	page += section("Packages", aboutPackages, "package", "need", "for")
	for _, p := range claims.Packages() {
		page += row(p.Name, string(p.Need), p.For)
	}
	manual.KeepCurrent(t, "../../docs/reference/machine.md", page, *rewriteDocs)
}

func TestTheDebianPackageNamesTheSamePackages(t *testing.T) {
	raw, err := os.ReadFile("../../scripts/deb/nfpm.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var file struct{ Depends, Recommends, Suggests []string }
	if err := yaml.Unmarshal(raw, &file); err != nil {
		t.Fatal(err)
	}

	lists := map[claims.Need][]string{claims.Depends: file.Depends, claims.Recommends: file.Recommends, claims.Suggests: file.Suggests}
	for need, entries := range lists {
		var got, want []string
		for _, entry := range entries {
			got = append(got, strings.Fields(entry)[0]) // versions and alternatives follow the name
		}
		for _, p := range claims.Packages() {
			if p.Need == need {
				want = append(want, p.Name)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("the package %s %v, want %v", need, got, want)
		}
	}
}

func TestOldKernels(t *testing.T) {
	releases := map[string]bool{"5.15.0-91-generic": true, "6.0.19": true, "6.1.0-18-amd64": false, "6.12.9": false, "": false}
	for release, want := range releases {
		if got := claims.IsTooOld(release); got != want {
			t.Errorf("IsTooOld(%q) = %v, want %v", release, got, want)
		}
	}
}
