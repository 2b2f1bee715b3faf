package secrets

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
)

// Vault reveals the values of secrets.
type Vault interface {
	Reveal(context.Context, *apiv1.RevealRequest) (*apiv1.RevealResponse, error)
}

// Revealer makes the differences of plans and histories readable. It takes the right to reveal, and the audit trail records each value.
type Revealer struct {
	Peer   Vault
	Author string
	// Planned has the edits of a plan, whose new values the cluster lacks. Optional.
	Planned []*apiv1.Edit

	known map[valueKey]string
}

// valueKey names a value of a secret, by its name or its reference.
type valueKey struct {
	secret api.Key
	name   string
}

// Diff returns the differences of an object with the values of a secret, or with the versioned variables to which a spec refers. An
// archive becomes its changed files. A value that the cluster lacks stays a reference.
func (r *Revealer) Diff(ctx context.Context, key api.Key, diff []*apiv1.FieldDiff) (readable []*apiv1.FieldDiff, err error) {
	for _, d := range diff {
		names := api.Fields{d.GetPath(): ""}.Keys(secret.Values)
		var more []*apiv1.FieldDiff
		switch {
		case !secret.Is(key):
			more, err = r.ofSpec(ctx, key, d)
		case len(names) == 0:
			more = []*apiv1.FieldDiff{d}
		case secret.IsVariables(key) && !secret.NamesCredential(names[0]): // the specs that use it show it
		default:
			more, err = r.ofValue(ctx, valueKey{key, names[0]}, d)
		}
		if err != nil {
			return nil, err
		}
		readable = append(readable, more...)
	}
	return readable, nil
}

func (r *Revealer) ofSpec(ctx context.Context, key api.Key, d *apiv1.FieldDiff) ([]*apiv1.FieldDiff, error) {
	var pairs []string
	for _, name := range secret.VersionsIn(api.Fields{"old": d.GetOld(), "new": d.GetNew()}) {
		if strings.HasPrefix(name, ".") { // the variables that an apply has stored for the next one
			continue
		}

		at := valueKey{secret.Key(key.Namespace, secret.Variables), name}
		quoted, err := r.planned(at), error(nil)
		if quoted == "" {
			quoted, err = r.stored(ctx, at)
		}
		if err != nil {
			return nil, err
		}
		if quoted != "" {
			pairs = append(pairs, "${secret/"+secret.Variables+":"+name+"}", quoted[1:len(quoted)-1])
		}
	}

	values := strings.NewReplacer(pairs...)
	return []*apiv1.FieldDiff{{Path: d.GetPath(), Old: values.Replace(d.GetOld()), New: values.Replace(d.GetNew())}}, nil
}

func (r *Revealer) ofValue(ctx context.Context, at valueKey, d *apiv1.FieldDiff) ([]*apiv1.FieldDiff, error) {
	sides := api.Fields{"old": d.GetOld(), "new": d.GetNew()}
	for _, side := range sides.Paths() {
		if sides[side] == "" {
			continue
		}
		if given := r.planned(at); side == "new" && given != "" {
			sides[side] = given
			continue
		}

		quoted, err := r.stored(ctx, valueKey{at.secret, sides.String(side)})
		if err != nil {
			return nil, err
		}
		if quoted != "" {
			sides[side] = quoted
		}
	}

	before, isOldArchive := filesOf(sides.String("old"))
	after, isNewArchive := filesOf(sides.String("new"))
	if !strings.HasSuffix(at.secret.Name, secret.ArchiveSuffix) || !isOldArchive || !isNewArchive {
		return []*apiv1.FieldDiff{{Path: d.GetPath(), Old: sides["old"], New: sides["new"]}}, nil
	}
	return changedFiles(d.GetPath(), before, after), nil
}

// filesOf returns the files of an archive, or none for "". It shows a binary one as its size and its digest.
func filesOf(archive string) (quoted map[string]string, ok bool) {
	if archive == "" {
		return nil, true
	}

	files, _, err := config.Unpack(map[string]string{"archive": archive})
	for name, content := range files {
		if !utf8.ValidString(content) || strings.Contains(content, "\x00") {
			content = fmt.Sprintf("(%d bytes, sha256 %.8x)", len(content), sha256.Sum256([]byte(content)))
		}
		files[name] = api.Str(content)
	}
	return files, err == nil
}

func changedFiles(path string, before, after map[string]string) (diff []*apiv1.FieldDiff) {
	names := slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if before[name] != after[name] {
			diff = append(diff, &apiv1.FieldDiff{Path: api.Child(path, name), Old: before[name], New: after[name]})
		}
	}
	return diff
}

// planned returns the value that an edit gives, in JSON, or "".
func (r *Revealer) planned(at valueKey) string {
	for _, e := range r.Planned {
		if client.KeyOf(e.GetKey()) == at.secret {
			return e.GetFields()[valuePath(at.name)]
		}
	}
	return ""
}

// stored returns a value of the cluster in JSON, or "" if it lacks that.
func (r *Revealer) stored(ctx context.Context, at valueKey) (string, error) {
	if quoted, isKnown := r.known[at]; isKnown {
		return quoted, nil
	}

	got, err := r.Peer.Reveal(ctx, &apiv1.RevealRequest{Key: client.KeyTo(at.secret), Name: at.name, Author: r.Author})
	if client.Is(err, api.NotFound) || client.Is(err, api.ValueUnavailable) {
		return "", nil
	}
	if err != nil {
		return "", err
	}

	if r.known == nil {
		r.known = map[valueKey]string{}
	}
	r.known[at] = api.Str(got.GetValue())
	return r.known[at], nil
}
