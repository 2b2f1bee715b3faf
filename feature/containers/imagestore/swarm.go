package imagestore

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/containerd/containerd/v2/core/content"
	"github.com/containerd/containerd/v2/core/remotes"
	"github.com/containerd/errdefs"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

const (
	// askWithin bounds the wait for an answer that one can do without.
	askWithin = 2 * time.Second
	// askFarWithin replaces it if a member may be in another place. A new connection through a carrier takes up to 3 seconds.
	askFarWithin = askWithin + 3*time.Second
	// stalled bounds the wait for any other answer, and for the next bytes of a layer.
	stalled = 30 * time.Second
	// leastProgress is how many bytes a member must send within that time. Otherwise the next one continues.
	leastProgress = 16 << 10
	// These headers carry labelSince and labelOrigin with the manifest of a tag.
	sinceHeader, originHeader = "Starling-Since", "Starling-Origin"
	// lastYear bounds a member's times, so that a later one can always be written.
	lastYear = 9000
	// firstAsked is the number of members that are asked for a part first. All are asked if those fail.
	firstAsked = 6
)

// Member is another machine.
type Member struct {
	Host   string
	Client *http.Client
	// Untrusted means that the machine is no manager. It is asked only for content by digest, which is checked.
	Untrusted bool
	// Far means that the machine is in another place. It is asked for content that no near one delivers.
	Far bool
	// Near means that the machine is known to be in this place. Until it is measured, it is neither.
	Near bool
}

// call makes a request below the repository of an image. It fails unless the member reports success.
func (m Member) call(ctx context.Context, method string, ref imageRef, path string, offset int64) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, method, "https://"+m.Host+"/v2/"+ref.repository+path, nil)
	if err != nil {
		return nil, err
	}
	if offset > 0 {
		r.Header.Set("Range", fmt.Sprintf("bytes=%d-", offset))
	}
	answer, err := m.Client.Transport.RoundTrip(r) // follows no redirect
	if err == nil && answer.StatusCode/100 != 2 {
		return nil, errors.Join(errors.New(http.StatusText(answer.StatusCode)), answer.Body.Close())
	}
	return answer, err
}

// swarm gets one image from the members.
type swarm struct {
	ref     imageRef
	members []Member
	turns   chan struct{} // holds a token for each running transfer
	arrived func()        // is called when bytes arrive

	mu     sync.Mutex
	given  map[Member]int64   // bytes that each member was asked for
	late   map[Member]bool    // members that are no longer worth a wait
	named  map[Member]version // the version of the image that each member has
	failed map[Member]bool    // members that have failed to deliver a part
}

func (s *Store) swarm(ctx context.Context, ref imageRef) *swarm {
	return &swarm{
		ref: ref, members: s.cfg.Members(ctx), turns: make(chan struct{}, layersAtOnce), arrived: s.progress.report,
		given: map[Member]int64{}, late: map[Member]bool{}, named: map[Member]version{}, failed: map[Member]bool{},
	}
}

// ask puts a question to some members, and returns the successful answers. A patient call waits longer for the first one.
func ask[T any](ctx context.Context, w *swarm, whom []Member, patient bool, question func(context.Context, Member) (T, error)) (list []T) {
	ctx, cancel := context.WithTimeout(ctx, stalled)
	defer cancel()
	type answer struct {
		from  Member
		value T
		err   error
	}
	answers, pending := make(chan answer, len(whom)), slices.Clone(whom)
	for _, m := range whom {
		go func() {
			value, err := question(ctx, m)
			answers <- answer{m, value, err}
		}()
	}
	limit := askWithin
	if slices.ContainsFunc(whom, func(m Member) bool { return !m.Near }) {
		limit = askFarWithin
	}
	for deadline := time.After(limit); len(pending) > 0 && (patient && len(list) == 0 || slices.ContainsFunc(pending, w.prompt)); {
		select {
		case a := <-answers:
			if pending = slices.DeleteFunc(pending, func(m Member) bool { return m == a.from }); a.err == nil {
				list = append(list, a.value)
			}
		case <-deadline:
			w.mu.Lock()
			for _, m := range pending {
				w.late[m] = true
			}
			w.mu.Unlock()
		}
	}
	return list
}

func (w *swarm) prompt(m Member) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return !w.late[m]
}

// newest returns the latest version of the image that a member has. For a tag, only trusted members count.
func (w *swarm) newest(ctx context.Context, patient bool) (v version, found bool) {
	whom := w.members
	if w.ref.digest == "" {
		whom = trusted(whom)
	}

	list := ask(ctx, w, whom, patient, func(ctx context.Context, m Member) (v version, err error) {
		answer, err := m.call(ctx, http.MethodGet, w.ref, "/manifests/"+w.ref.suffix(), 0)
		if err != nil {
			return v, err
		}
		defer answer.Body.Close()
		if since, _ := time.Parse(time.RFC3339Nano, answer.Header.Get(sinceHeader)); since.Year() < lastYear && !m.Untrusted {
			v.since = since
		}
		v.origin = originUnknown
		if told := origin(answer.Header.Get(originHeader)); (told == originLoaded || told == originPulled) && !m.Untrusted {
			v.origin = told
		}
		_, v.target, err = readManifest(answer.Body, w.ref)

		w.mu.Lock()
		defer w.mu.Unlock()
		if err == nil {
			w.named[m] = v
		}
		return v, err
	})
	if len(list) == 0 {
		return v, false
	}
	return slices.MaxFunc(list, version.compare), true
}

// fetch stores one part of the image, unless it is here. If a member fails, the next one continues.
func (w *swarm) fetch(ctx context.Context, store content.Store, part ocispec.Descriptor) error {
	if err := part.Digest.Validate(); err != nil {
		return err
	}
	if _, err := store.Info(ctx, part.Digest); err == nil {
		return nil
	}
	w.turns <- struct{}{}
	defer func() { <-w.turns }()

	var failures []string
	for _, wave := range w.waves() {
		patient := w.ref.local() && len(wave) == len(w.members) // no registry has it
		done, failed := w.fetchFrom(ctx, store, w.holders(ctx, wave, patient, part), part)
		if done {
			return nil
		}
		failures = append(failures, failed...)
	}
	return errors.New(cmp.Or(strings.Join(failures, "; "), "no reachable machine has "+part.Digest.String()))
}

// waves returns the members in the groups in which they are asked for a part. If each machine asked all others, the
// work would grow with the square of the cluster. The first group prefers members with the newest version.
// If some of those are far, it also has near ones, whose other versions may share the part.
func (w *swarm) waves() [][]Member {
	if len(w.members) <= firstAsked {
		return [][]Member{w.members}
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	all := slices.Clone(w.members)
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	slices.SortStableFunc(all, func(a, b Member) int { return w.named[b].compare(w.named[a]) })

	first := slices.Clone(all[:firstAsked])
	if slices.ContainsFunc(first, isFar) {
		near := slices.DeleteFunc(slices.Clone(all[firstAsked:]), isFar)
		first = append(first, near[:min(len(near), firstAsked)]...)
	}
	if len(first) == len(all) {
		return [][]Member{all}
	}
	return [][]Member{first, all}
}

func isFar(m Member) bool { return m.Far }

// holders returns those of the members that have a part.
func (w *swarm) holders(ctx context.Context, members []Member, patient bool, part ocispec.Descriptor) []Member {
	return ask(ctx, w, members, patient, func(ctx context.Context, m Member) (Member, error) {
		answer, err := m.call(ctx, http.MethodHead, w.ref, "/blobs/"+part.Digest.String(), 0)
		if err != nil {
			return m, err
		}
		return m, answer.Body.Close()
	})
}

// fetchFrom tries the holders until the part is stored, and describes each failure.
func (w *swarm) fetchFrom(ctx context.Context, store content.Store, holders []Member, part ocispec.Descriptor) (bool, []string) {
	var failures []string
	for len(holders) > 0 {
		m := w.choose(holders, part.Size)
		resumed, err := w.copy(ctx, store, m, part)
		if err == nil || errdefs.IsAlreadyExists(err) {
			return true, nil
		}
		// Wrong bytes are dropped. They may have come from the member before.
		if errdefs.IsFailedPrecondition(err) && store.Abort(ctx, remotes.MakeRefKey(ctx, part)) == nil && resumed {
			continue
		}
		w.demote(m)
		failures = append(failures, fmt.Sprintf("%s: %v", m.Host, err))
		holders = slices.DeleteFunc(holders, func(other Member) bool { return other == m })
	}
	return false, failures
}

// demote makes a member the last choice for the other parts, each of which could cost another timeout.
func (w *swarm) demote(m Member) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.failed[m] = true
}

// choose returns the holder that has had the least work, and among those the one that answered first. One that has
// failed counts only if all have. Of the others, a far one counts only if none is known to be near.
func (w *swarm) choose(holders []Member, size int64) Member {
	w.mu.Lock()
	defer w.mu.Unlock()

	if sound := slices.DeleteFunc(slices.Clone(holders), func(m Member) bool { return w.failed[m] }); len(sound) > 0 {
		holders = sound
	}
	if slices.ContainsFunc(holders, func(m Member) bool { return m.Near && !m.Far }) {
		holders = slices.DeleteFunc(slices.Clone(holders), isFar)
	}

	m := slices.MinFunc(holders, func(a, b Member) int { return cmp.Compare(w.given[a], w.given[b]) })
	w.given[m] += size
	return m
}

// copy gets the rest of a part from one member. It reports whether the beginning was here already.
func (w *swarm) copy(ctx context.Context, store content.Store, m Member, part ocispec.Descriptor) (resumed bool, err error) {
	to, err := content.OpenWriter(ctx, store, content.WithRef(remotes.MakeRefKey(ctx, part)), content.WithDescriptor(part))
	if err != nil {
		return false, err
	}
	defer to.Close()
	at, err := to.Status()
	if err == nil && at.Offset < part.Size {
		err = w.receive(ctx, to, m, part, at.Offset)
	}
	if err == nil {
		err = to.Commit(ctx, part.Size, part.Digest)
	}
	return at.Offset > 0, err
}

func (w *swarm) receive(ctx context.Context, to io.Writer, m Member, part ocispec.Descriptor, offset int64) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watchdog := time.AfterFunc(stalled, func() { cancel(errStalled) })
	defer watchdog.Stop()
	if m.Untrusted {
		defer time.AfterFunc(untrustedPatience(part.Size-offset), func() { cancel(errStalled) }).Stop()
	}

	answer, err := m.call(ctx, http.MethodGet, w.ref, "/blobs/"+part.Digest.String(), offset)
	if err != nil {
		return err
	}
	defer answer.Body.Close()

	buffer := bufio.NewWriterSize(to, int(min(chunk, part.Size)))
	for piece := make([]byte, leastProgress); offset < part.Size; offset += int64(len(piece)) {
		piece = piece[:min(leastProgress, part.Size-offset)]
		if _, err := io.ReadFull(answer.Body, piece); err != nil {
			return cmp.Or(buffer.Flush(), context.Cause(ctx), err)
		}
		if _, err := buffer.Write(piece); err != nil {
			return err
		}
		watchdog.Reset(stalled)
		w.arrived()
	}

	return buffer.Flush()
}
