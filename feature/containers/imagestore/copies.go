package imagestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/containerd/containerd/v2/core/images"
	"github.com/opencontainers/go-digest"
)

// keptFor returns the value of [labelLoaded] that a request for a tag asks for. `peer deploy` adds the parameter to its pushes.
func (r request) keptFor() string {
	if r.URL.Query().Has(whileNeeded) {
		return whileNeeded
	}
	return untilRemoved
}

// copyTo has the first of some machines that can keep an image do so, and reports whether one did. kept is the value of [labelLoaded]
// for a tag. Without a digest, a later version will do.
func copyTo(ctx context.Context, takers []Member, ref imageRef, d digest.Digest, kept string) bool {
	ctx, cancel := context.WithTimeout(ctx, copyWithin)
	defer cancel()

	path := "/copies/" + ref.suffix()
	if kept == whileNeeded {
		path += "?" + whileNeeded
	}
	for _, m := range takers {
		answer, err := m.call(ctx, http.MethodPost, ref, path, 0)
		if err == nil && answer.Body.Close() == nil && (d == "" || answer.Header.Get(digestHeader) == d.String()) {
			return true
		}
	}
	return false
}

// keepCopy gets an image from the members. It keeps a tag like a loaded one or a build, and a digest while a workload needs it.
func (r request) keepCopy() error {
	ref, err := refOf(r.repository, r.id)
	if err != nil {
		return err
	}
	image, err := r.store.ensure(r.Context(), ref, false)
	if err != nil {
		return err
	}
	r.w.Header().Set(digestHeader, image.Target().Digest.String())
	if ref.digest != "" || image.Labels()[labelLoaded] == untilRemoved {
		return nil
	}
	kept := images.Image{Name: ref.name, Labels: map[string]string{labelLoaded: r.keptFor()}}
	_, err = r.store.client.ImageService().Update(r.Context(), kept, "labels."+labelLoaded)
	return err
}

func (r request) passImages() error { return PassImages(r.Context(), r.store) }

// PassImages has trusted machines keep the images that no registry may have, before this machine leaves or is no longer trusted.
func PassImages(ctx context.Context, s *Store) error {
	return s.copyLoaded(s.in(ctx), func(imageRef) bool { return true })
}

// Replicate copies each needed or recent image that was loaded or pushed to another machine, unless a reachable, trusted one has it.
func (s *Store) Replicate(ctx context.Context, needed Needed) error {
	names, recent := needed.names(), needed.recent()
	return s.copyLoaded(s.in(ctx), func(ref imageRef) bool {
		return (names[ref.name] != nil || recent[ref.name]) && len(s.holdersAmong(ctx, trusted(s.cfg.Members(ctx)), ref)) == 0
	})
}

// copyLoaded makes second copies of the selected images among those that were loaded or pushed.
func (s *Store) copyLoaded(ctx context.Context, selected func(imageRef) bool) error {
	takers := trusted(s.cfg.Members(ctx))
	if s.cfg.Untrusted() || len(takers) == 0 {
		return nil // no machine would take them
	}

	held, err := s.client.ImageService().List(ctx)
	loaded := map[string]bool{} // by repository
	for _, image := range held {
		if ref, err := parseRef(image.Name); err == nil && (ref.local() || image.Labels[labelLoaded] != "") {
			loaded[ref.repository] = true
		}
	}
	for _, image := range held {
		if ref, _ := parseRef(image.Name); loaded[ref.repository] && selected(ref) {
			err = errors.Join(err, s.copyHeld(ctx, takers, ref, image))
		}
	}
	return err
}

// Transfer makes sure that one of some machines has each needed or recent image of this one. If none can take an image, it fails, unless
// a registry still has that.
func (s *Store) Transfer(ctx context.Context, needed Needed, machines []string) error {
	ctx = s.in(ctx)
	held, err := s.client.ImageService().List(ctx)
	if err != nil {
		return fmt.Errorf("list images: %w", err)
	}
	takers := slices.DeleteFunc(trusted(s.cfg.Members(ctx)), func(m Member) bool { return !slices.Contains(machines, m.Host) })

	recent := needed.recent()
	for _, image := range held {
		ref, _ := parseRef(image.Name)
		isNeeded := recent[image.Name] || slices.Contains(needed.Digests, ref.digest)
		isPulledTag := ref.digest == "" && !ref.local() && versionOf(image).origin != originLoaded // its digest has a name of its own
		if !isNeeded || isPulledTag {
			continue
		}

		// A machine that has the manifest may lack layers, so it is asked all the same.
		failed := s.copyHeld(ctx, slices.Concat(s.holdersAmong(ctx, takers, ref), takers), ref, image)
		if failed != nil && !s.isInRegistry(ctx, ref) {
			err = errors.Join(err, failed)
		}
	}
	return err
}

func (s *Store) isInRegistry(ctx context.Context, ref imageRef) bool {
	if ref.local() || ref.digest == "" {
		return false
	}
	_, err := s.Head(ctx, ref.name)
	return err == nil
}

// holdersAmong returns those of some machines that have the manifest of an image.
func (s *Store) holdersAmong(ctx context.Context, machines []Member, ref imageRef) []Member {
	others := s.swarm(ctx, ref)
	return ask(ctx, others, machines, true, func(ctx context.Context, m Member) (Member, error) {
		answer, err := m.call(ctx, http.MethodGet, ref, "/manifests/"+ref.suffix(), 0)
		if err != nil {
			return m, err
		}
		return m, answer.Body.Close()
	})
}

// copyHeld has one of some machines keep an image of this one, unless it is incomplete here.
func (s *Store) copyHeld(ctx context.Context, takers []Member, ref imageRef, image images.Image) error {
	if _, unusable := s.held(ctx, ref); unusable != nil {
		return nil
	}
	kept := cmp.Or(image.Labels[labelLoaded], whileNeeded) // this machine has only fetched a tag without the label
	if !copyTo(ctx, takers, ref, "", kept) {
		return fmt.Errorf("no other machine could take image %s", image.Name)
	}
	return nil
}
