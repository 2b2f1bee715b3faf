package record

// How people see data whose record has another role.
const (
	// Deleted is the data of a deleted volume.
	Deleted Role = "deleted"
	// Discarded is data that stays for one more day.
	Discarded Role = "discarded"
)

// IsUnused reports whether no volume depends on data with a role, as people see it. Only such data can be discarded.
func (r Role) IsUnused() bool { return r == Aside || r == Snapshot || r == Deleted || r == Discarded }
