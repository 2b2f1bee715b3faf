package traffic

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"time"

	"starling.dev/starling/api"
)

// Kept is the number of entries that an access log keeps for each site.
const Kept = 1000

// Access is an entry of the access log: a request that has ended. Its visitor has chosen the texts.
type Access struct {
	At                 time.Time
	Client             netip.Addr
	Method, Host, Path string // the path is without the query
	Status             int
	Bytes              int64 // of the response's body
	Took               time.Duration
}

// String returns the entry as one line without its time, and without control characters.
func (a Access) String() string {
	request := strconv.Quote(a.Method + " " + a.Host + a.Path)
	return fmt.Sprintf("%s %s %d %dB %s", a.Client, request, a.Status, a.Bytes, a.Took.Round(100*time.Microsecond))
}

// Accesses holds consecutive entries of one site, the oldest first.
type Accesses struct {
	Site api.Key
	// Skipped counts the earlier entries that are lost to the reader.
	Skipped int64 `json:",omitempty"`
	Entries []Access
}

// AccessLog keeps the last entries of each site in memory. The zero value is ready for concurrent use.
type AccessLog struct {
	mu sync.Mutex
	of map[api.Key]*ring
}

// ring holds the last entries of a site.
type ring struct {
	entries []Access // Kept at most; once it is full, the oldest one is at next
	next    int
	count   int64 // of all entries so far, skipped ones included
}

func (r *ring) add(a Access) {
	r.count++
	if len(r.entries) < Kept {
		r.entries = append(r.entries, a)
		return
	}
	r.entries[r.next], r.next = a, (r.next+1)%Kept
}

func (r *ring) since(site api.Key, cursor int64) Accesses {
	wanted := r.count - cursor
	if wanted < 0 {
		wanted = r.count // the site was deleted and created again
	}

	all := slices.Concat(r.entries[r.next:], r.entries[:r.next])
	have := min(wanted, int64(len(all)))
	return Accesses{Site: site, Skipped: wanted - have, Entries: all[int64(len(all))-have:]}
}

func (l *AccessLog) ringLocked(site api.Key) *ring {
	if l.of == nil {
		l.of = map[api.Key]*ring{}
	}
	if l.of[site] == nil {
		l.of[site] = new(ring)
	}
	return l.of[site]
}

// Add adds entries to a site's log.
func (l *AccessLog) Add(site api.Key, skipped int64, entries ...Access) {
	l.mu.Lock()
	defer l.mu.Unlock()

	r := l.ringLocked(site)
	r.count += skipped
	for _, a := range entries {
		r.add(a)
	}
}

// Since returns the entries of a site that were added after a cursor, and the cursor for the next call. The first cursor is 0.
func (l *AccessLog) Since(site api.Key, cursor int64) (Accesses, int64) {
	l.mu.Lock()
	defer l.mu.Unlock()

	r := l.of[site]
	if r == nil || r.count == cursor {
		return Accesses{Site: site}, cursor
	}
	return r.since(site, cursor), r.count
}

// Take returns all entries, and empties the log.
func (l *AccessLog) Take() (list []Accesses) {
	l.mu.Lock()
	taken := l.of
	l.of = nil
	l.mu.Unlock()

	for site, r := range taken {
		list = append(list, r.since(site, 0))
	}
	return list
}

// Keep forgets all sites but some.
func (l *AccessLog) Keep(sites map[api.Key]bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.of, func(site api.Key, _ *ring) bool { return !sites[site] })
}
