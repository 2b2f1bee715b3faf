package fastpath

import (
	"bytes"
	_ "embed" // the programs
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"sync"

	"github.com/cilium/ebpf"
)

//go:embed alias.o
var aliasObject []byte

// Aliases translates between IPv4 aliases and their second addresses, on the links of the pods that have one. It loads its
// programs for the first such pod. The zero value is ready for use, and its methods may be called concurrently.
type Aliases struct {
	mu     sync.Mutex // guards the fields below
	hook   hook
	loaded *aliasObjects // nil until the first pod
	// wanted maps each alias to its second address, and written is the same for the kernel's maps.
	wanted, written map[netip.Addr]netip.Addr
	within          netip.Prefix
}

// aliasObjects are the parts of alias.c.
type aliasObjects struct {
	To6     *ebpf.Program `ebpf:"starling_to6"`
	To4     *ebpf.Program `ebpf:"starling_to4"`
	Seconds *ebpf.Map     `ebpf:"seconds"`
	Aliases *ebpf.Map     `ebpf:"aliases"`
	Range   *ebpf.Map     `ebpf:"range"`
}

// Set replaces the map from aliases to second addresses, which the caller must not change afterwards. Packets to other
// addresses of the /16 within are dropped.
func (a *Aliases) Set(seconds map[netip.Addr]netip.Addr, within netip.Prefix) error {
	a.mu.Lock()
	defer a.mu.Unlock()

	a.wanted, a.within = seconds, within
	if a.loaded == nil {
		return nil
	}
	return a.write()
}

// write makes the kernel's maps match. The caller holds mu.
func (a *Aliases) write() error {
	for alias, second := range maps.Clone(a.written) {
		if a.wanted[alias] == second {
			continue
		}
		err := errors.Join(absent(a.loaded.Seconds.Delete(alias.As4())), absent(a.loaded.Aliases.Delete(second.As16())))
		if err != nil {
			return fmt.Errorf("remove alias %s: %w", alias, err)
		}
		delete(a.written, alias)
	}

	for alias, second := range a.wanted {
		if a.written[alias] == second {
			continue
		}
		err := errors.Join(a.loaded.Aliases.Put(second.As16(), alias.As4()), a.loaded.Seconds.Put(alias.As4(), second.As16()))
		if err != nil {
			return fmt.Errorf("add alias %s: %w", alias, err)
		}
		a.written[alias] = second
	}

	if !a.within.IsValid() {
		return nil
	}
	if err := a.loaded.Range.Put(uint32(0), a.within.Addr().As4()); err != nil {
		return fmt.Errorf("set the range of aliases: %w", err)
	}
	return nil
}

// prepare loads the programs and fills their maps, unless that is done.
func (a *Aliases) prepare() (*aliasObjects, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.loaded != nil {
		return a.loaded, nil
	}

	spec, err := ebpf.LoadCollectionSpecFromReader(bytes.NewReader(aliasObject))
	if err != nil {
		return nil, fmt.Errorf("read the programs for aliases: %w", err)
	}
	loaded := new(aliasObjects)
	if err := spec.LoadAndAssign(loaded, nil); err != nil {
		return nil, fmt.Errorf("load the eBPF programs that IPv4 aliases need: %w", err)
	}

	a.loaded, a.written = loaded, map[netip.Addr]netip.Addr{}
	return loaded, a.write()
}

func (a *Aliases) findHook() hook {
	a.mu.Lock()
	defer a.mu.Unlock()

	if a.hook == nil {
		a.hook = findHook(false)
	}
	return a.hook
}

// Attach attaches the programs to the machine's end of a pod's link, in place of those of an earlier process. It is idempotent.
func (a *Aliases) Attach(link int) error {
	loaded, err := a.prepare()
	if err != nil {
		return err
	}

	h := a.findHook()
	if err := errors.Join(h.attach(link, egress, loaded.To4), h.attach(link, ingress, loaded.To6)); err != nil {
		return fmt.Errorf("translate a pod's alias: %w", err)
	}
	return nil
}

// Adopt is like Attach, but only for a link that has the programs of an earlier process. Nothing else updates their maps.
func (a *Aliases) Adopt(link int) error {
	programs, err := a.findHook().ours(link, egress) // no other program of ours is on that side of a pod's link
	closeAll(programs)
	if err != nil || len(programs) == 0 {
		return err
	}
	return a.Attach(link)
}

// Detach detaches the programs of any process from a link. It is idempotent.
func (a *Aliases) Detach(link int) error {
	h := a.findHook()
	if err := errors.Join(h.detach(link, ingress, "starling_to6"), h.detach(link, egress, "starling_to4")); err != nil {
		return fmt.Errorf("stop translating a pod's alias: %w", err)
	}
	return nil
}

// Close closes the programs and maps. Attached programs continue.
func (a *Aliases) Close() error {
	a.mu.Lock()
	defer a.mu.Unlock()

	o := a.loaded
	if o == nil {
		return nil
	}
	a.loaded = nil
	return errors.Join(o.To6.Close(), o.To4.Close(), o.Seconds.Close(), o.Aliases.Close(), o.Range.Close())
}
