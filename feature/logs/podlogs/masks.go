package podlogs

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/logs"
	"starling.dev/starling/internal/fsync"
	"starling.dev/starling/peer/vault/mask"
)

const (
	// credentialsFile holds the credentials that a stay's containers have got, as encrypted JSON. The logs need them after the cluster
	// has forgotten the pod, and after the machine has erased the values.
	credentialsFile = "pod.credentials"
	// masksFor is the age from which [Store.Expire] drops the masks from memory.
	masksFor = time.Minute
	// maskWithin bounds the wait for the cluster's description of a pod's credentials.
	maskWithin = 30 * time.Second
)

// masks caches the masks of stays.
type masks struct {
	writing sync.Mutex // held while a file of credentials changes

	mu     sync.Mutex           // guards the fields below
	byStay map[string]mask.Mask // replaced, not cleared, so that a mask that is being made goes into the old map
	since  time.Time
}

// cached returns the mask of a stay, which build makes if it is missing.
func (m *masks) cached(stay string, build func() (mask.Mask, error)) (mask.Mask, error) {
	m.mu.Lock()
	if m.byStay == nil {
		m.byStay, m.since = map[string]mask.Mask{}, time.Now()
	}
	cache := m.byStay
	found, ok := cache[stay]
	m.mu.Unlock()
	if ok {
		return found, nil
	}

	found, err := build()
	if err == nil {
		m.mu.Lock()
		cache[stay] = found
		m.mu.Unlock()
	}
	return found, err
}

func (m *masks) expire() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if time.Since(m.since) > masksFor {
		m.byStay = nil
	}
}

func (m *masks) forget() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.byStay = nil
}

// maskOf returns the mask for the lines that a log has now.
func (s *Store) maskOf(l Log) (mask.Mask, error) {
	if l.raw {
		return mask.Mask{}, nil
	}

	return s.masks.cached(l.stay, func() (mask.Mask, error) {
		ctx, cancel := context.WithTimeout(context.Background(), maskWithin) // the mask serves other readers too
		defer cancel()

		credentials, err := s.cfg.Credentials(ctx, keyOf(l.Pod), l.podID())
		if err != nil {
			return mask.Mask{}, fmt.Errorf("find the credentials of pod %s: %w", l.Pod.Name, err)
		}
		l.Container = ""
		err = s.in(l, func(dir string) error {
			recorded, err := s.recorded(dir)
			credentials = append(credentials, recorded...)
			return err
		})

		slices.Sort(credentials)
		m, _ := mask.New(slices.Compact(credentials)...) // a log shows the short ones
		return m, err
	})
}

func keyOf(p logs.Pod) api.Key { return api.Key{Kind: "Pod", Namespace: p.Namespace, Name: p.Name} }

// hider returns a function that masks the lines that a log has now. It hides their whole text if the credentials are unknown.
func (s *Store) hider(l Log) func(oci.LogLine) string {
	m, err := s.maskOf(l)
	if err != nil {
		return func(oci.LogLine) string { return mask.Text }
	}
	return func(line oci.LogLine) string { return m.Line(line.Text, line.Continued, line.Partial) }
}

// Mask returns a function for [oci.LogOptions.Mask], which hides the credentials of a pod that is on this machine.
func (s *Store) Mask(ctx context.Context, podID string) (func(oci.LogLine) string, error) {
	known, err := s.cfg.Describe(ctx, []string{podID})
	if err != nil {
		return nil, err
	}

	l := Log{Pod: known[podID], live: oci.LogDir(s.cfg.StateDir, podID)}
	l.stay, _ = stayOf(podID, l.live) // without the directory, there is no line
	_, err = s.maskOf(l)
	return func(line oci.LogLine) string { return s.hider(l)(line) }, err
}

// RecordCredentials records those of a namespace's pods. Call it before a running container gets a new value.
func (s *Store) RecordCredentials(ctx context.Context, namespace string) error {
	defer s.masks.forget()
	dirs, err := oci.LogDirs(s.cfg.StateDir)
	if err != nil {
		return err
	}

	pods, err := s.cfg.Describe(ctx, slices.Collect(maps.Keys(dirs)))
	for id, pod := range pods {
		if _, exists := stayOf(id, dirs[id]); exists && pod.Namespace == namespace {
			err = errors.Join(err, s.record(ctx, pod, id, dirs[id]))
		}
	}
	return err
}

// record adds the current credentials of a pod to the file in the directory of its logs.
func (s *Store) record(ctx context.Context, pod logs.Pod, podID, dir string) error {
	current, err := s.cfg.Credentials(ctx, keyOf(pod), podID)
	if err != nil || len(current) == 0 {
		return err
	}

	s.masks.writing.Lock()
	defer s.masks.writing.Unlock()
	recorded, _ := s.recorded(dir) // a damaged file is replaced
	all := slices.Compact(slices.Sorted(slices.Values(append(current, recorded...))))
	if len(all) == len(recorded) {
		return nil
	}

	defer s.masks.forget()
	var raw [][]byte // a JSON string would change bytes that are no UTF-8
	for _, credential := range all {
		raw = append(raw, []byte(credential))
	}
	text, _ := json.Marshal(raw) // bytes always have a form
	key, err := s.cipher()
	if err != nil {
		return err
	}
	return fsync.Replace(filepath.Join(dir, credentialsFile), key.Seal(nil, nil, text, nil))
}

func hasCredentials(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, credentialsFile))
	return err == nil
}

func (s *Store) cipher() (cipher.AEAD, error) {
	key, err := hkdf.Key(sha256.New, s.cfg.Key, nil, "starling logs", 32)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

var errUnreadable = errors.New("the credentials of a pod can't be read, so only `peer logs --raw` shows its output")

// recorded returns the credentials that are kept in the directory of a stay.
func (s *Store) recorded(dir string) (credentials []string, err error) {
	text, err := os.ReadFile(filepath.Join(dir, credentialsFile))
	if os.IsNotExist(err) {
		return nil, nil
	}

	var raw [][]byte
	key, keyErr := s.cipher()
	err = errors.Join(err, keyErr)
	if err == nil {
		text, err = key.Open(nil, nil, text, nil)
	}
	if err == nil {
		err = json.Unmarshal(text, &raw)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errUnreadable, err)
	}

	for _, credential := range raw {
		credentials = append(credentials, string(credential))
	}
	return credentials, nil
}
