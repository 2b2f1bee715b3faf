package checks

import (
	"fmt"
	"slices"

	"golang.org/x/sys/unix"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/pod"
)

// sharedMemory is the tmpfs that each container has without a mount in its spec.
const sharedMemory = "/dev/shm"

// Descriptors has the fields of oci.Descriptors, which explains them.
type Descriptors struct{ Open, Limit int64 }

// Space has the fields of oci.Space, which explains them.
type Space struct{ Bytes, FreeBytes, Inodes, FreeInodes uint64 }

// nearlyGone reports whether at most 5 % of something are free. A total of 0 means no limit.
func nearlyGone[N int64 | uint64](free, total N) bool { return total > 0 && free <= total/20 }

// exhausted reports the limits that a container is at now.
func exhausted(c Container) []finding.Finding {
	if c.Inside == nil {
		return nil
	}
	return append(outOfDescriptors(c), fullTmpfs(c)...)
}

func outOfDescriptors(c Container) []finding.Finding {
	d := c.Inside.Descriptors()
	if !nearlyGone(d.Limit-d.Open, d.Limit) {
		return nil
	}
	return []finding.Finding{{
		Code: pod.OpenFilesExhausted, Severity: finding.Warning, Remedy: c.edit(raiseOpenFiles),
		Figures:  map[string]string{"open": fmt.Sprint(d.Open), "limit": fmt.Sprint(d.Limit)},
		Sentence: fmt.Sprintf("has a process at or near its limit of %d open files, where opening files and connections fails", d.Limit),
	}}
}

func fullTmpfs(c Container) (list []finding.Finding) {
	mounts := slices.DeleteFunc(slices.Clone(c.Setup.Mounts), func(m pod.Mount) bool {
		return m.Type != pod.MountTmpfs || c.Setup.IsBelowShare(m.Path)
	})
	if _, replaced := c.Setup.MountOf(sharedMemory); !replaced {
		mounts = append(mounts, pod.Mount{Path: sharedMemory})
	}

	for _, m := range mounts {
		s := c.Inside.Tmpfs(m.Path)
		f := finding.Finding{
			Code: pod.TmpfsFull, Severity: finding.Warning, Remedy: growTmpfs(c, m),
			Figures: map[string]string{"path": m.Path, "size": fmt.Sprint(s.Bytes), "free": fmt.Sprint(s.FreeBytes)},
		}
		switch {
		case nearlyGone(s.FreeBytes, s.Bytes):
			f.Sentence = fmt.Sprintf("has filled its tmpfs of %s at %q", api.FormatBytes(int64(s.Bytes)), m.Path)
		case nearlyGone(s.FreeInodes, s.Inodes):
			f.Sentence = fmt.Sprintf("has used up the %d inodes of its tmpfs at %q", s.Inodes, m.Path)
			f.Remedy = finding.Advise("Delete some files there. Each takes an inode, however small it is.")
		default:
			continue
		}
		list = append(list, f)
	}
	return list
}

// growTmpfs returns the remedy for a full tmpfs. A mount without a field is sharedMemory.
func growTmpfs(c Container, m pod.Mount) finding.Remedy {
	if m.Field == "" {
		return c.edit("Add a larger tmpfs with the path " + sharedMemory + " to {}.mounts with %s.")
	}
	return c.edit("Delete some files there, or raise " + m.Field + ".tmpfs with %s.")
}

// inodesOf returns the inodes of the file system that has a directory, or zero.
func inodesOf(dir string) Space {
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return Space{}
	}
	return Space{Inodes: s.Files, FreeInodes: s.Ffree}
}

func outOfInodes(m mount, s Space) []finding.Finding {
	if !nearlyGone(s.FreeInodes, s.Inodes) {
		return nil
	}
	return []finding.Finding{{
		Code: pod.InodesExhausted, Severity: finding.Warning,
		Figures:  map[string]string{"volume": m.Volume.String(), "inodes": fmt.Sprint(s.Inodes), "free": fmt.Sprint(s.FreeInodes)},
		Sentence: fmt.Sprintf("can create few or no more files at %q: the file system of %s is running out of inodes", m.Path, m.Volume),
		Remedy:   finding.Advise("Delete some files, or give the volume a larger size. Each file takes an inode, however small it is."),
	}}
}
