package custom

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
)

// Limits of a custom kind, since each part costs every peer.
const (
	maxFields = 200
	maxRules  = 50
	maxSteps  = 20
	// MaxCheck is the maximum length of a rule's expression.
	MaxCheck = 1000
	// minEvery is the shortest interval of a step.
	minEvery = time.Second
)

// kindRules checks what the table of Kind can't express. A peer checks the CEL expressions of the
// rules and the consistency of the lifecycle.
func kindRules(c *api.Catalog, f api.Fields, add api.Report) {
	if s := f.String("spec.plural"); f.Has("spec.plural") {
		if api.CustomKind(s) == "" || strings.ToLower(s) != s {
			add("spec.plural", "%q can't be a plural: use lower case letters and digits, with a letter first", s)
		} else if why := takenWord(c, s); why != "" {
			add("spec.plural", "%s", why)
		}
	}
	for _, limit := range []struct {
		path string
		most int
	}{{"spec.fields", maxFields}, {"spec.rules", maxRules}, {"spec.steps", maxSteps}, {"spec.targets", maxSteps}} {
		if n := len(f.Keys(limit.path)); n > limit.most {
			add(limit.path, "there are %d, but the maximum is %d", n, limit.most)
		}
	}
	fieldRules(f, add)
	for _, name := range f.Keys("spec.rules") {
		at := api.Child("spec.rules", name)
		if n := len(f.String(at + ".check")); n > MaxCheck {
			add(at+".check", "the expression has %d characters, but the maximum is %d", n, MaxCheck)
		}
		knownField(f, at+".field", f.String(at+".field"), add)
	}
	for _, c := range f.Strings("spec.columns") {
		if f.Has("spec.columns") {
			knownColumn(f, c, add)
		}
	}
	for _, name := range f.Keys("spec.steps") {
		loopRules(c, f, api.Child("spec.steps", name), "", add)
	}
}

func fieldRules(f api.Fields, add api.Report) {
	paths := f.Keys("spec.fields")
	for i, path := range paths {
		at := api.Child("spec.fields", path)
		for _, other := range paths[:i] {
			if api.Overlap(other, path) {
				add(at, "%s is already a field, and a field can't have fields below it", other)
			}
		}
		field, ok := customField(path, f)
		if !ok {
			continue // reported already
		}
		if owner := f.String(at + ".owner"); f.Has(at+".owner") && owner != ownerWord(field.Owner) {
			add(at+".owner", "the path of %s makes %s its owner; write that, or leave the owner out", path, ownerWord(field.Owner))
		}
		if len(field.Enum) > 0 && field.Type != api.TypeString {
			add(at+".enum", "only a string can have an enum, but this is of type %s", field.Type)
		}
		if raw := f[at+".default"]; raw != "" {
			if _, err := field.Normalize(raw); err != nil {
				add(at+".default", "%v", err)
			}
		}
		if field.Owner != api.People && (field.Required || f.Has(at+".default")) {
			add(at, "a loop writes %s, so it can't be required or have a default", path)
		}
	}
}

// ownerWord returns an owner as a Kind spells it.
func ownerWord(owner string) string {
	if owner == api.People {
		return "people"
	}
	return owner
}

func knownField(f api.Fields, at, path string, add api.Report) {
	if paths := f.Keys("spec.fields"); f.Has(at) && !slices.Contains(paths, path) {
		add(at, "%q is not among spec.fields%s", path, api.DidYouMean(path, paths))
	}
}

func knownColumn(f api.Fields, path string, add api.Report) {
	paths := f.Keys("spec.fields")
	if !slices.ContainsFunc(paths, func(p string) bool { return p == path || api.Match(p, path) }) || strings.Contains(path, "*") {
		add("spec.columns", "%q is not one of spec.fields%s", path, api.DidYouMean(path, paths))
	}
}

// loopRules checks the fields that a Step and a step of a Kind have in common.
func loopRules(c *api.Catalog, f api.Fields, at, kind string, add api.Report) {
	loop := f.String(at + ".loop")
	if err := api.CheckName(loop); f.Has(at+".loop") && err != nil {
		add(at+".loop", "%v", err)
	}
	if c.HasLoop(loop) {
		add(at+".loop", "%q is a built-in loop; choose another name", loop)
	}
	add.DurationRange(f, at+".every", minEvery, 24*time.Hour)
	add.IntRange(f, at+".entries", minEntries, maxEntries)
	outputRules(c, f, at+".outputs", kind, loop, add)
	claimRules(f, at+".claims", add)
}

// outputRules checks that a custom loop writes only below its own name.
func outputRules(c *api.Catalog, f api.Fields, at, kind, loop string, add api.Report) {
	for _, out := range f.Strings(at) {
		if own := api.LoopStatus(loop); out != own && !api.Below(out, own) {
			add(at, "%s%s; loop %s writes below %s", out, belongsTo(c, kind, out), loop, own)
		}
	}
}

func belongsTo(c *api.Catalog, kind, path string) string {
	if owner := c.OwnerOf(kind, path); owner != api.People {
		return " belongs to loop " + owner
	}
	return " can't be written by the loop"
}

// claimRules checks that each claim names a type of resource and the resource.
func claimRules(f api.Fields, at string, add api.Report) {
	for _, claim := range f.Strings(at) {
		if err := CheckClaim(claim); err != nil {
			add(at, "%v", err)
		}
	}
}

// CheckClaim returns an error if a string is not a claim on an outside resource.
func CheckClaim(claim string) error {
	sort, what, ok := strings.Cut(claim, ":")
	if !ok || sort == "" || what == "" || strings.ContainsAny(claim, " \t\n") {
		return fmt.Errorf("%q is not a claim; write TYPE:NAME, as in nftables:table/audit or pool:10.0.0.0/24", claim)
	}
	return nil
}

// checkKindName returns why a Kind can't have this name, or "".
func checkKindName(c *api.Catalog, name string) string {
	if why := takenWord(c, name); why != "" {
		return why
	}
	if api.CustomKind(name) == "" || strings.ToLower(name) != name {
		return fmt.Sprintf("%q can't be the name of a Kind: use at most %d lower case letters and digits, with a letter first", name, api.MaxKindName)
	}
	return ""
}
