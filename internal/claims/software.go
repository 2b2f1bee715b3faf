package claims

import (
	"fmt"
	"slices"
)

// OldestKernel is the oldest version of Linux that a peer supports.
const OldestKernel = "6.1"

// IsTooOld reports whether a kernel's release, such as "5.15.0-91-generic", is older than [OldestKernel].
func IsTooOld(release string) bool {
	have, known := version(release)
	oldest, _ := version(OldestKernel)
	return known && slices.Compare(have, oldest) < 0
}

func version(release string) (numbers []int, ok bool) {
	var major, minor int
	_, err := fmt.Sscanf(release, "%d.%d", &major, &minor)
	return []int{major, minor}, err == nil
}

// Need says how much a machine needs a package, in the words of Debian's package files.
type Need string

// The needs. `peer machine add` installs the first two.
const (
	Depends    Need = "depends"
	Recommends Need = "recommends"
	Suggests   Need = "suggests"
)

// Package is a package of Debian and Ubuntu.
type Package struct {
	Name string
	// Program is a command that shows that the package, or another with the same content, is installed. It may be empty.
	Program string
	Need    Need
	For     string
}

// Packages returns the packages that a peer uses.
func Packages() []Package {
	return []Package{
		{"containerd", "containerd", Depends, "containers; version 1.6 or later, or Docker's containerd.io"},
		{"runc", "runc", Depends, "containers"},
		{"nftables", "nft", Depends, "the commands that open a firewall"},
		{"iproute2", "ip", Depends, "the commands that `why` and `doctor` advise"},
		{"conntrack", "conntrack", Depends, "looking at tracked connections"},
		{"ca-certificates", "", Depends, "registries and certificate authorities"},
		{"openssh-client", "ssh", Recommends, "adding other machines from this one"},
		{"restic", "restic", Recommends, "backups of volumes"},
		{"xfsprogs", "mkfs.xfs", Recommends, "volumes with a size, and the history of volumes on ext4"},
		{"drbd-utils", "drbdsetup", Suggests, "synchronous volumes; on Ubuntu, the kernel's module is in " + UbuntuModules},
	}
}

// UbuntuModules is the package in which Ubuntu has DRBD, for a shell.
const UbuntuModules = "linux-modules-extra-$(uname -r)"
