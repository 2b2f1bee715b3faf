package storage

import (
	"fmt"
	"io/fs"
	"path"
	"slices"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var notWritable = rules.Rule[Volume]{
	Kind: "Pod", Code: pod.VolumeNotWritable,
	Means: "Owners and modes keep a container's user from writing to a volume, or to half of the files at its top. A cause of " +
		"failures if it can write to none, and is the only writer.",
	Judge: func(v Volume) (list []finding.Finding) {
		for _, m := range v.Mounts {
			if m.User == nil {
				continue
			}
			file, total, found := obstacle(v, *m.User)
			if !found {
				continue
			}

			where, uid := path.Join(m.Path, file.Name), m.User.UID
			f := finding.Finding{
				Layer: finding.Evidence, Figures: map[string]string{"volume": v.Key.String(), "path": where, "user": fmt.Sprint(uid)},
				Sentence: fmt.Sprintf("runs as user %d and can't write to %q in %s; that has the owner %d:%d and the mode %04o",
					uid, where, v.Key, file.UID, file.GID, file.Mode),
			}
			if total && len(v.Mounts) == 1 { // otherwise it may only read what another container writes
				f.Layer, f.Explains = finding.Cause, finding.Failing
				f.Remedy = m.Of.Edit(fmt.Sprintf("Run `chown -R %d` on the volume's files, or change %s with %%s. If it only reads, set %s.readonly.",
					uid, m.Of.Field("user"), m.Field))
			}
			list = append(list, m.Of.Report(f)...)
		}
		return list
	},
}

// obstacle returns a file that keeps a user from writing to a volume. total says that it can write to no other one either.
func obstacle(v Volume, u User) (file File, total, found bool) {
	var denied []File
	allowed := 0
	for _, e := range v.Entries {
		if !e.denies(u) {
			allowed++
		} else if e.UID != u.UID { // a program may protect its own files
			denied = append(denied, e)
		}
	}

	if v.Top.denies(u) && (allowed == 0 || v.Top.Mode&0o011 == 0) { // or else it may work in a directory below
		return v.Top, true, true
	}
	if len(denied) == 0 || len(denied) < allowed {
		return File{}, false, false
	}
	return denied[0], allowed == 0, true
}

// denies reports whether a file certainly keeps a user from writing to it.
func (f File) denies(u User) bool {
	const write, search = 2, 1
	need, granted := fs.FileMode(write), f.Mode
	if f.Dir {
		need |= search
	}

	switch {
	case u.OverridesModes || f.ACL:
		return false
	case u.UID == f.UID:
		granted >>= 6
	case slices.Contains(u.Groups, f.GID):
		granted >>= 3
	}
	return granted&need != need
}
