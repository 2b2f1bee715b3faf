package imagestore

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/containerd/containerd/v2/core/images"
	"github.com/opencontainers/go-digest"
)

// secondCopy has another trusted machine keep a pushed image. It reports false if there are some and none did.
// Without a digest, a later version will do.
func (s *Store) secondCopy(ctx context.Context, ref imageRef, d digest.Digest) bool {
	ctx, cancel := context.WithTimeout(ctx, copyWithin)
	defer cancel()
	members := trusted(s.cfg.Members(ctx))
	for _, m := range members {
		answer, err := m.call(ctx, http.MethodPost, ref, "/copies/"+ref.suffix(), 0)
		if err == nil && answer.Body.Close() == nil && (d == "" || answer.Header.Get(digestHeader) == d.String()) {
			return true
		}
	}
	return len(members) == 0
}

// keepCopy gets an image from the members. It keeps a tag like a loaded one, and a digest while a spec names it.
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
	if ref.digest != "" {
		return nil
	}
	kept := images.Image{Name: ref.name, Labels: map[string]string{labelLoaded: "yes"}}
	_, err = r.store.client.ImageService().Update(r.Context(), kept, "labels."+labelLoaded)
	return err
}

func (r request) passImages() error { return PassImages(r.Context(), r.store) }

// PassImages has trusted machines keep the images that no registry may have, before this machine leaves or is no longer trusted.
func PassImages(ctx context.Context, s *Store) error {
	return s.copyLoaded(s.in(ctx), func(imageRef) bool { return true })
}

// Replicate copies each needed image that was loaded or pushed to another machine, unless a reachable, trusted one has it.
func (s *Store) Replicate(ctx context.Context, needed Needed) error {
	names := needed.names()
	return s.copyLoaded(s.in(ctx), func(ref imageRef) bool {
		if names[ref.name] == nil {
			return false
		}
		others := s.swarm(ctx, ref)
		others.members = trusted(others.members)
		_, found := others.newest(ctx, true)
		return !found
	})
}

// copyLoaded makes second copies of the selected images among those that were loaded or pushed.
func (s *Store) copyLoaded(ctx context.Context, selected func(imageRef) bool) error {
	if s.cfg.Untrusted() {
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
		ref, _ := parseRef(image.Name)
		if _, unusable := s.held(ctx, ref); loaded[ref.repository] && unusable == nil && selected(ref) && !s.secondCopy(ctx, ref, "") {
			err = errors.Join(err, fmt.Errorf("no other machine could take image %s", image.Name))
		}
	}
	return err
}
