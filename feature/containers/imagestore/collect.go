package imagestore

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/containerd/containerd/v2/core/images"
	"github.com/containerd/errdefs"

	"starling.dev/starling/api"
)

const (
	// labelLoaded marks a tag that a user loaded or pushed, and says for how long it is kept.
	labelLoaded = "starling.dev/loaded"
	// untilRemoved is its value for an image that may be the only copy, so that only a user removes it.
	untilRemoved = "yes"
	// whileNeeded is its value for a build, which has a source.
	whileNeeded = "build"
	// deployWithin is how long the last build of a repository waits for the spec that needs it.
	deployWithin = time.Hour
	// labelUnneeded is the time since which nothing needs the image, in RFC 3339. It is
	// empty while the image is needed.
	labelUnneeded = "starling.dev/unneeded"
)

// Needed lists the images that this machine needs. If it needs a name, it also needs the
// image that the name points to.
type Needed struct {
	// Refs maps references, as specs have them, to the objects that need them, such as
	// "pod/web".
	Refs map[string][]string
	// Digests lists the images that containers were made from.
	Digests []string
	// Recent lists the references that a workload may need on any machine, now or for a rollback. A machine that has one keeps it,
	// unless it has pulled it from a registry.
	Recent []string
}

// recent returns the full names of Recent.
func (n Needed) recent() map[string]bool {
	names := make(map[string]bool, len(n.Recent))
	for _, given := range n.Recent {
		if ref, err := parseRef(given); err == nil {
			names[ref.name] = true
		}
	}
	return names
}

// names returns Refs with their full names. An invalid reference names no image.
func (n Needed) names() map[string][]string {
	names := make(map[string][]string, len(n.Refs))
	for given, by := range n.Refs {
		if ref, err := parseRef(given); err == nil {
			names[ref.name] = append(names[ref.name], by...)
		}
	}
	return names
}

// Need returns the images that are needed at the time of the call.
type Need func(context.Context) (Needed, error)

// Collect removes the names of images that were built, fetched or pulled, and that nothing
// has needed for the given time. It returns the removed images. containerd then deletes
// unreferenced content. If the time is 0, it also removes the layers of failed pulls.
//
// Collect can't remove an image that a pod is about to use. It calls need while no image is
// being settled, and a pod is known before its images are.
func (s *Store) Collect(ctx context.Context, need Need, after time.Duration) ([]Image, error) {
	ctx = s.in(ctx)
	s.collecting.Lock()
	defer s.collecting.Unlock()
	held, err := s.client.ImageService().List(ctx)
	if err != nil {
		return nil, ExplainFault(s.cfg.Socket, fmt.Errorf("list images: %w", err))
	}
	needed, err := need(ctx)
	if err != nil {
		return nil, err
	}
	var gone []images.Image
	now := time.Now()
	wanted := wantedOf(needed, held, now)
	for _, image := range held {
		due, err := s.note(ctx, image, wanted[image.Name], now, after)
		if err != nil {
			return nil, err
		}
		if due {
			gone = append(gone, image)
		}
	}
	if after == 0 {
		if err := s.releaseIdleTransfers(ctx); err != nil {
			return nil, ExplainFault(s.cfg.Socket, fmt.Errorf("remove the layers of failed pulls: %w", err))
		}
	}
	return s.remove(ctx, gone)
}

// wantedOf returns the names to keep: needed and loaded ones, and every NAME@DIGEST and tag of a build that points to one of their images.
func wantedOf(needed Needed, held []images.Image, now time.Time) map[string]bool {
	names, recent, pulled, pending := needed.names(), needed.recent(), pulledDigests(held), pendingBuilds(held, now)
	wanted, digests := map[string]bool{}, map[string]bool{}
	for _, d := range needed.Digests {
		digests[d] = true
	}

	for _, image := range held {
		digest := image.Target.Digest.String()
		isLoaded := image.Labels[labelLoaded] != "" && !isBuild(image)
		if names[image.Name] != nil || isLoaded || pending[image.Name] || (recent[image.Name] && !pulled[digest]) {
			wanted[image.Name], digests[digest] = true, true
		}
	}
	for _, image := range held {
		followsDigest := strings.Contains(image.Name, "@") || isBuild(image)
		if followsDigest && digests[image.Target.Digest.String()] {
			wanted[image.Name] = true
		}
	}
	return wanted
}

func isBuild(image images.Image) bool { return image.Labels[labelLoaded] == whileNeeded }

// pulledDigests returns the digests of the images that are known to come from a registry.
func pulledDigests(held []images.Image) map[string]bool {
	pulled := map[string]bool{}
	for _, image := range held {
		if versionOf(image).origin == originPulled {
			pulled[image.Target.Digest.String()] = true
		}
	}
	return pulled
}

// pendingBuilds returns the last build of each repository, if its deploy may still be in progress.
func pendingBuilds(held []images.Image, now time.Time) map[string]bool {
	last := map[string]images.Image{} // by repository
	for _, image := range held {
		ref, _ := parseRef(image.Name)
		if isBuild(image) && versionOf(image).since.After(versionOf(last[ref.repository]).since) {
			last[ref.repository] = image
		}
	}

	pending := map[string]bool{}
	for _, image := range last {
		pending[image.Name] = now.Sub(versionOf(image).since) < deployWithin
	}
	return pending
}

// note records since when an image is not needed. It returns true once that has lasted for
// the given time.
func (s *Store) note(ctx context.Context, image images.Image, wanted bool, now time.Time, after time.Duration) (due bool, err error) {
	since, err := time.Parse(time.RFC3339, image.Labels[labelUnneeded])
	known := err == nil
	mark := ""
	switch {
	case wanted && image.Labels[labelUnneeded] == "":
		return false, nil
	case wanted:
	case known && now.Sub(since) >= after, after == 0:
		return true, nil
	case known:
		return false, nil
	default:
		mark = now.UTC().Format(time.RFC3339)
	}
	image.Labels = map[string]string{labelUnneeded: mark}
	_, err = s.client.ImageService().Update(ctx, image, "labels."+labelUnneeded)
	if err != nil && !errdefs.IsNotFound(err) {
		return false, ExplainFault(s.cfg.Socket, fmt.Errorf("note that image %s is not needed: %w", image.Name, err))
	}
	return false, nil
}

// remove deletes names. The last deletion waits until containerd has deleted the content,
// so that the space is free when remove returns.
func (s *Store) remove(ctx context.Context, gone []images.Image) ([]Image, error) {
	described, err := s.describe(ctx, gone)
	if err != nil {
		return nil, ExplainFault(s.cfg.Socket, err)
	}
	for n, image := range gone {
		var opts []images.DeleteOpt
		if n == len(gone)-1 {
			opts = append(opts, images.SynchronousDelete())
		}
		err := s.client.ImageService().Delete(ctx, image.Name, opts...)
		if err != nil && !errdefs.IsNotFound(err) {
			return nil, ExplainFault(s.cfg.Socket, fmt.Errorf("remove image %s: %w", image.Name, err))
		}
	}
	return described, nil
}

// Discard removes one image by its name, even a loaded one. It fails if something needs the
// image.
func (s *Store) Discard(ctx context.Context, given string, need Need) (Image, error) {
	ref, err := parseRef(given)
	if err != nil {
		return Image{}, err
	}
	ctx = s.in(ctx)
	s.collecting.Lock()
	defer s.collecting.Unlock()
	image, err := s.client.ImageService().Get(ctx, ref.name)
	if errdefs.IsNotFound(err) {
		return Image{}, NewFault(api.NotFound, nil, "image %s is not on this machine; see `peer image ls`", given)
	}
	if err != nil {
		return Image{}, ExplainFault(s.cfg.Socket, fmt.Errorf("look up image %s: %w", given, err))
	}
	needed, err := need(ctx)
	if err != nil {
		return Image{}, err
	}
	names := needed.names()
	if by := names[ref.name]; len(by) > 0 {
		slices.Sort(by)
		return Image{}, NewFault(api.Conflict, nil, "image %s is needed by %s; delete that first", given, strings.Join(slices.Compact(by), ", "))
	}
	gone, err := s.remove(ctx, []images.Image{image})
	if err != nil {
		return Image{}, err
	}
	return gone[0], nil
}

// Root returns the directory that holds the unpacked images and the files that containers
// write.
func (s *Store) Root(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(s.in(ctx), askWithin)
	defer cancel()
	got, err := s.client.IntrospectionService().Plugins(ctx, "type==io.containerd.snapshotter.v1,id=="+Snapshotter)
	if err != nil {
		return "", ExplainFault(s.cfg.Socket, fmt.Errorf("find where images are unpacked: %w", err))
	}
	for _, p := range got.GetPlugins() {
		if root := p.GetExports()["root"]; root != "" {
			return root, nil
		}
	}
	return "", fmt.Errorf("find where images are unpacked: containerd has no snapshotter %s", Snapshotter)
}
