package peer

import (
	"slices"
	"time"
)

// Contact is a moment at which a machine fell silent or came back, as this peer saw it. It is never replicated.
type Contact struct {
	// Number counts the contacts since the start of the peer, from 1.
	Number  uint64
	Machine string
	At      time.Time
	// Back says that the machine came back, after it was silent for Away.
	Back bool
	Away time.Duration
}

const (
	// maxContacts is the number of latest contacts that are kept.
	maxContacts = 512
	// firstContact is how long a machine may take to be heard for the first time, without having been silent.
	firstContact = 30 * time.Second
)

// contacts holds the latest contacts, oldest first.
type contacts struct {
	list   []Contact
	number uint64
	lost   map[string]bool // the machines that were heard, and are silent now
}

// note records that a machine has changed the state that it had since a time. It reports whether that ends a silence.
func (c *contacts) note(machine string, alive bool, since, now time.Time) (isBack bool) {
	wasLost := c.lost[machine]
	if c.lost == nil {
		c.lost = map[string]bool{}
	}
	c.lost[machine] = !alive
	if alive && !wasLost && now.Sub(since) < firstContact {
		return false
	}

	c.number++
	contact := Contact{Number: c.number, Machine: machine, At: now, Back: alive}
	if alive {
		contact.Away = now.Sub(since)
	}
	c.list = append(slices.Delete(c.list, 0, max(len(c.list)+1-maxContacts, 0)), contact)
	return alive
}

// Contacts returns the contacts after the one with a number, oldest first, and the latest number.
func Contacts(c *Core, after uint64) (list []Contact, latest uint64) {
	for _, contact := range c.contacts.list {
		if contact.Number > after {
			list = append(list, contact)
		}
	}
	return list, c.contacts.number
}
