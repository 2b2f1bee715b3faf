package rootfs

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/sys/user"
	specs "github.com/opencontainers/runtime-spec/specs-go"
)

// This file decides as containerd's options WithUser, WithAdditionalGIDs and WithAppendAdditionalGroups do, and its test
// compares the two. These options use text/template. With that, the linker keeps every exported method of the whole
// program, which makes it 8 MB larger.

// errUnlisted means that an image lacks a user or a group of some name.
var errUnlisted = errors.New("it lacks the name")

// accounts holds the users and groups of an image.
type accounts struct {
	users  []user.User
	groups []user.Group
}

// readAccounts reads the lists below a root directory. A missing list is empty.
func readAccounts(top *os.File) (a accounts, err error) {
	passwd, err := readList(top, "/etc/passwd")
	if err != nil {
		return a, err
	}
	group, err := readList(top, "/etc/group")
	if err != nil {
		return a, err
	}

	a.users, err = user.ParsePasswd(bytes.NewReader(passwd))
	if err != nil {
		return a, fmt.Errorf("read /etc/passwd: %w", err)
	}
	a.groups, err = user.ParseGroup(bytes.NewReader(group))
	if err != nil {
		return a, fmt.Errorf("read /etc/group: %w", err)
	}
	return a, nil
}

// resolve returns the identity for USER or USER:GROUP, by name or number, with further groups. "" means root. The user
// also gets the groups that list it as a member, unless a group is given and asInDocker is set.
func (a accounts) resolve(text string, further []string, asInDocker bool) (u specs.User, err error) {
	name, group, hasGroup := strings.Cut(text, ":")
	entry, err := a.user(name)
	if err != nil {
		return u, err
	}
	u.UID, u.GID = uint32(entry.Uid), uint32(entry.Gid)
	if hasGroup {
		u.GID, err = a.group(group, math.MaxInt32)
		if err != nil {
			return u, err
		}
	}

	isMember := entry.Name != "" && !(hasGroup && asInDocker)
	for _, g := range a.groups {
		if isMember && g.Name != entry.Name && slices.Contains(g.List, entry.Name) {
			u.AdditionalGids = append(u.AdditionalGids, uint32(g.Gid))
		}
	}
	if !slices.Contains(u.AdditionalGids, u.GID) {
		u.AdditionalGids = slices.Insert(u.AdditionalGids, 0, u.GID)
	}
	for _, name := range further {
		gid, err := a.group(name, math.MaxUint32)
		if err != nil {
			return u, err
		}
		u.AdditionalGids = append(u.AdditionalGids, gid)
	}
	return u, nil
}

// user returns a user by name or number. A number needs no entry; its group is 0 then.
func (a accounts) user(name string) (user.User, error) {
	if name == "" {
		return user.User{Name: "root"}, nil
	}
	uid, isNumber, err := parseID(name, math.MaxInt32)
	if err != nil {
		return user.User{}, err
	}

	at := slices.IndexFunc(a.users, func(u user.User) bool { return (isNumber && u.Uid == int(uid)) || (!isNumber && u.Name == name) })
	switch {
	case at >= 0:
		return a.users[at], nil
	case isNumber:
		return user.User{Uid: int(uid)}, nil
	}
	return user.User{}, fmt.Errorf("%w %q", errUnlisted, name)
}

// group returns the ID of a group, by name or number. "" means 0.
func (a accounts) group(name string, most int64) (uint32, error) {
	gid, isNumber, err := parseID(name, most)
	if isNumber || name == "" {
		return gid, err
	}

	at := slices.IndexFunc(a.groups, func(g user.Group) bool { return g.Name == name })
	if at < 0 {
		return 0, fmt.Errorf("%w %q", errUnlisted, name)
	}
	return uint32(a.groups[at].Gid), nil
}

// parseID fails for a number that is negative, or above most.
func parseID(text string, most int64) (id uint32, isNumber bool, err error) {
	n, err := strconv.ParseInt(text, 10, 64)
	switch {
	case errors.Is(err, strconv.ErrSyntax):
		return 0, false, nil
	case err != nil || n < 0 || n > most:
		return 0, true, fmt.Errorf("the ID %s of the container's user or group is out of range; write one from 0 to %d", text, most)
	}
	return uint32(n), true, nil
}
