package services

import (
	"slices"

	"github.com/google/nftables"
)

// spareClasses is how many classes may stay without a port. A rollout uses the same few sizes again and again, and adding a
// class is slow. But each class costs new connections a lookup, and a service that grows passes through every size.
const spareClasses = 16

// unusedClasses returns the edits that remove the classes without a port, if there are too many.
func (c *content) unusedClasses() []edit {
	if len(c.classes) <= spareClasses {
		return nil
	}

	used := map[class]bool{}
	for _, classes := range c.members {
		for _, one := range classes {
			used[one] = true
		}
	}
	unused := slices.DeleteFunc(slices.Clone(c.classes), func(one class) bool { return used[one] })
	if len(unused) <= spareClasses {
		return nil
	}
	return []edit{dropClassesEdit(unused)}
}

// dropClassesEdit removes classes that no port is in. It must have a transaction of its own.
type dropClassesEdit []class

func (e dropClassesEdit) cost() int { return len(e) }

func (e dropClassesEdit) write(conn *nftables.Conn, have *content) error {
	classes := &nftables.Chain{Name: classesChain, Table: ourTable()}
	conn.FlushChain(classes)
	for _, c := range have.classes {
		if !slices.Contains(e, c) {
			addRule(conn, classes, c.why(), c.membership())
		}
	}

	for _, c := range e {
		conn.DelChain(&nftables.Chain{Name: c.chain(), Table: ourTable()})
		conn.DelSet(classSet(c))
	}
	return nil
}

func (e dropClassesEdit) note(have *content) {
	have.classes = slices.DeleteFunc(have.classes, func(c class) bool { return slices.Contains(e, c) })
}
