package lifecycle

import "starling.dev/starling/api"

// Admission holds a kind's hooks for people's edits before they are written. Each function is called for the edits of all kinds,
// since one can concern objects of another. All are optional.
type Admission struct {
	// Warn returns the surprises in an apply or a patch. They don't prevent it.
	Warn func(*Draft, Edited) []string
	// Passwords returns the passwords that the fields of an edit rely on. Those that don't exist are generated.
	Passwords func(api.Key, api.Fields) []Password
	// CheckValue refuses a new value of a secret that the kind's objects could not use.
	CheckValue func(secret api.Key, name, value string) error
	// Privilege returns why an edit acts on a machine or on another namespace, or "". Such an edit takes a right of its own.
	Privilege func(*Draft, Edited) string
}

// Password is a value of a secret that people must keep outside of the cluster, too.
type Password struct {
	Secret api.Key
	Name   string
	// Purpose completes the note that shows a generated password, as in "for backups; keep it".
	Purpose string
}

// Edited is an object before and after an edit.
type Edited struct {
	Key api.Key
	// Before is nil if the edit creates the object. After is nil if the edit is neither an apply nor a patch.
	Before, After api.Fields
	// Given holds the fields that the edit itself sets.
	Given api.Fields
	// Whole says that the edit is an apply, so Given is the whole spec.
	Whole   bool
	Deletes bool
	// Undo says that the edit is part of a rollback.
	Undo bool
}

// Draft is a change set that has not been written yet.
type Draft struct {
	// Cluster is the cluster without the change set.
	Cluster Cluster
	Edits   []Edited
	// Kinds holds the built-in kinds by name.
	Kinds map[string]Kind
	// Parse returns the key that a spec names, as in deployment/shop/db.
	Parse func(string) (api.Key, error)
	// Used returns how many bytes of data an object holds, or false if that is unknown. Ask only if it matters: it may take seconds.
	Used func(api.Key) (int64, bool)
}

// Live returns an object that exists and is not being deleted, or nil.
func (d *Draft) Live(key api.Key) *Object {
	if o, ok := d.Cluster.Object(key); ok && !o.Deleted {
		return o
	}
	return nil
}

// Needs returns the volumes of an object with a spec.
func (d *Draft) Needs(key api.Key, spec api.Fields) []Need {
	if needs := d.Kinds[key.Kind].Needs; needs != nil && spec != nil {
		return needs(key, spec)
	}
	return nil
}
