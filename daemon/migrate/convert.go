package migrate

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/migrate/legacy"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/registry"
	"starling.dev/starling/peer/vault"
)

// The author and the note of the changes that the migration adds.
const (
	author = "user:root"
	note   = "migrated from the preview (d3bf48a)"
)

// oldKinds are the built-in kinds of release d3bf48a.
var oldKinds = []string{"Allow", "Kind", "Machine", legacy.PinnedDeployment, "Pod", "Pool", "Service", "Site", "Step", "Target"}

// converter writes the objects of the old cluster to the new log.
type converter struct {
	cfg Config
	old *cluster
	log *signedLog
	dir string // the new data directory
	// ids maps the short IDs of the old objects to their new ones.
	ids map[string]string
	// samePrefix means that the cluster keeps its addresses.
	samePrefix bool
}

func (c *converter) convert(volumes []oldVolume) error {
	objects, err := c.objects()
	if err != nil {
		return err
	}
	for _, old := range objects {
		if err := c.convertObject(old); err != nil {
			return fmt.Errorf("convert %s: %w", api.Key(old.Ref()), err)
		}
	}

	for _, v := range volumes {
		if err := c.create(v.key, v.fields()); err != nil {
			return fmt.Errorf("create %s: %w", v.key, err)
		}
	}
	return nil
}

// objects returns the incarnations to convert, the oldest first, so that a parent has its new ID before its children
// need it. Deployments create their pods again.
func (c *converter) objects() (list []*crdt.Object, err error) {
	created := map[*crdt.Object]uint64{}
	for _, ref := range c.old.state.Refs() {
		for _, o := range c.old.state.Incarnations(ref) {
			isChild := specOwner(ref.Kind, o.Creator()) != api.People
			revs := o.Revs()
			switch {
			case len(revs) == 0 || revs[0].Refused != "":
			case o.Creator() == pinnedAuthor || (isChild && o.Deleted()):
			case isBuiltinNow(ref) && o.Deleted():
			case isBuiltinNow(ref):
				return nil, refuse(c.cfg.Dir, "%s uses the name of a kind that is built in now; "+
					"with the old program, define that kind under another name, and delete the old Kind and its objects", api.Key(ref))
			default:
				list = append(list, o)
				created[o] = revs[0].Stamp
			}
		}
	}

	slices.SortStableFunc(list, func(a, b *crdt.Object) int { return cmp.Compare(created[a], created[b]) })
	return list, nil
}

// isBuiltinNow reports whether an object defines or has a custom kind whose name a built-in kind has taken.
func isBuiltinNow(ref crdt.Ref) bool {
	name := ref.Kind
	if kinds.Catalog().Table(ref.Kind).Defines == api.DefinesKind {
		name = ref.Name
	}
	k, builtin := kinds.Catalog().KindByName(name)
	return builtin && !slices.Contains(oldKinds, k.Name)
}

func (c *converter) convertObject(old *crdt.Object) error {
	o, err := c.writeHistory(old)
	if err != nil {
		return err
	}
	c.ids[engine.ShortID(old)] = engine.ShortID(o.now())

	ref := old.Ref()
	switch {
	case o.now().Deleted():
		return nil
	case old.Deleted(), isMachine(ref.Kind) && !c.old.members.has(ref.Name):
		return c.amend(o, author, []crdt.Op{{Kind: crdt.OpDelete}})
	case ref.Kind == legacy.PinnedDeployment:
		err = c.restorePrevious(o, old)
	case old.HoldsName():
		err = c.storeCertificate(old)
	}
	if err != nil {
		return err
	}

	// Concurrent edits may merge differently once they are translated.
	key, fields := c.translate(ref, old.Values())
	if err := c.set(o, fields); err != nil {
		return err
	}
	c.report(key, old, fields)
	return c.copyResults(o, old)
}

// amend adds a change of the migration's own to an object.
func (c *converter) amend(o *object, author string, ops []crdt.Op) error {
	change := crdt.Change{Author: author, Message: note, HLC: identity.ClockAt(c.cfg.Now), Ops: ops}
	if !o.id.IsZero() {
		change.Parents = o.now().Heads()
	}
	_, err := o.write(change)
	return err
}

// set gives an object these fields, unless it has them.
func (c *converter) set(o *object, fields api.Fields) error {
	current := o.now()
	edits := api.Diff(current.Values(), fields)
	if len(edits) == 0 {
		return nil
	}
	if specOwner(o.ref.Kind, current.Creator()) != api.People {
		return c.amend(o, current.Creator(), registry.Ops(edits))
	}
	return c.amend(o, author, registry.Ops(edits))
}

func (c *converter) create(key api.Key, fields api.Fields) error {
	return c.amend(&object{log: c.log, ref: crdt.Ref(key)}, author, registry.Ops(api.Diff(nil, fields)))
}

// restorePrevious adds the template previous as a revision, if pods run it and the history would lead to another one.
func (c *converter) restorePrevious(o *object, old *crdt.Object) error {
	_, current := c.translate(old.Ref(), old.Values())
	if current.Int(deployment.FieldPercent) == 100 {
		return nil
	}

	fields := api.Fields(old.Values())
	maps.DeleteFunc(fields, func(path, _ string) bool { return api.Below(path, "spec.next") })
	for path, value := range fields.Sub("spec.previous") {
		fields["spec.next."+path] = value
	}
	fields["spec.percentNext"], fields["spec.paused"] = "100", "false"
	_, previous := c.translate(old.Ref(), fields)

	kind, err := registry.Compile(deployment.Kind())
	if err != nil {
		return err
	}
	revisions := kind.Revisions(o.now(), nil, lifecycle.Revisions{})
	differs := func(e api.FieldDiff) bool { return kind.Rollout.Covers(e.Path) }
	if !slices.ContainsFunc(api.Diff(revisions.Before, previous), differs) {
		return nil
	}
	return c.set(o, previous)
}

// storeCertificate puts the certificate files of a site into the secret that it names now. It ignores other objects.
func (c *converter) storeCertificate(old *crdt.Object) error {
	files := api.Fields(old.Values())
	key, fields := c.translate(old.Ref(), files)
	if files["spec.tls.secret"] == fields["spec.tls.secret"] {
		return nil
	}
	certificate, certificateErr := os.ReadFile(files.String("spec.tls.certificate"))
	private, privateErr := os.ReadFile(files.String("spec.tls.key"))
	if err := errors.Join(certificateErr, privateErr); err != nil {
		c.cfg.Logger.Warn("a site has no certificate until its secret is set", "site", key.String(), "error", err)
		return nil
	}

	salt := make([]byte, saltSize)
	rand.Read(salt)
	item := vault.Item{
		Secret: secret.Key(key.Namespace, fields.String("spec.tls.secret")),
		Salted: slices.Concat(salt, certificate, []byte("\n"), private),
	}
	v, err := vault.Open(c.dir, c.old.key)
	if err != nil {
		return err
	}
	if err := v.Put(item); err != nil {
		return err
	}
	return c.create(item.Secret, api.Fields{site.CertificateField: api.Str(item.Ref())})
}

// saltSize is the length of the salt of a vault.Item.
const saltSize = 32

// report logs an object's translations, and the tasks that are left for a person.
func (c *converter) report(key api.Key, old *crdt.Object, fields api.Fields) {
	log := c.cfg.Logger.With("object", key.String())
	for _, note := range legacy.TranslateStored(old.Ref().Kind, key.Name, old.Values()).Notes {
		log.Info(note)
	}
	if isMachine(key.Kind) && key.Name != c.old.self.name && fields.String("lifecycle.target") == api.TargetDrained {
		log.Warn("a machine takes pods once it has joined; drain it again then")
	}

	if catalog := kinds.Catalog(); catalog.Table(key.Kind).Name != "" && !fields.Has(engine.FieldParent) {
		delete(fields, "lifecycle.target") // it may be a custom one
		for _, p := range catalog.Validate(key.Kind, fields) {
			log.Warn("the spec may no longer be valid; check it with `peer why`", "field", p.Path, "problem", p.Message)
		}
	}
}

// copyResults keeps the outputs that others depend on: the addresses of services, and what custom loops have recorded.
// The results lack their reads, so each step runs again and finds its previous outputs.
func (c *converter) copyResults(o *object, old *crdt.Object) error {
	if kinds.Catalog().Table(o.ref.Kind).OnMachine {
		return nil // the results describe containers and networks that are gone
	}

	registers := old.Registers()
	for _, step := range slices.Sorted(maps.Keys(registers)) {
		r := registers[step]
		keeps := strings.Contains(step, ":") || step == stepExternal || (step == stepAddress && c.samePrefix)
		if !keeps || len(r.Outputs) == 0 || r.Phase == crdt.PhaseUndone {
			continue
		}

		r.Attempt, r.Reads, r.Executor = 1, crdt.ID{}, c.old.self.id
		_, err := o.write(crdt.Change{
			Author: api.LoopAuthor + stepOwner(o.ref.Kind, step), HLC: identity.ClockAt(c.cfg.Now),
			Ops: []crdt.Op{{Kind: crdt.OpResult, Path: step, Register: &r}},
		})
		if err != nil {
			return fmt.Errorf("keep the result of step %s: %w", step, err)
		}
	}
	return nil
}
