package updater

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/auth/access"
	"starling.dev/starling/internal/data/rollback"
	"starling.dev/starling/internal/spec/update"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// images holds IMAGE@DIGEST by container.
type images map[string]string

// String lists the images, with short digests.
func (m images) String() string {
	var list []string
	for _, image := range slices.Sorted(maps.Values(m)) {
		tag, digest, _ := strings.Cut(image, "@")
		list = append(list, fmt.Sprintf("%s@%.19s", tag, digest))
	}
	return strings.Join(slices.Compact(list), ", ")
}

// check takes one step towards an update: it records the new images, or else rolls out those that are old enough.
func (u *Updater) check(ctx context.Context, s *subject, w *window) error {
	if len(s.running) == 0 {
		return nil
	}
	pauseAfter := func(err error) error {
		if err != nil {
			w.retry = u.cfg.Now().Add(retryAfter)
		}
		return err
	}

	moved, err := u.movedTags(ctx, s, w.opened)
	if err != nil {
		return pauseAfter(err)
	}
	if change, isNews := recordFound(s, moved, u.cfg.Now()); isNews {
		return u.cfg.Commit(ctx, change)
	}
	if len(moved) == 0 || s.onlyReports() {
		w.close()
		return nil
	}

	maps.DeleteFunc(moved, func(container, _ string) bool {
		_, since := s.found(container)
		return u.cfg.Now().Sub(since) < s.fields.Duration(update.FieldMinAge)
	})
	if len(moved) == 0 {
		return nil
	}

	if err := u.mayBegin(ctx, s.key); err != nil {
		return err
	}
	return pauseAfter(u.rollOut(ctx, s, moved))
}

// movedTags returns the images that the registries have, and that the containers neither run nor have tried.
func (u *Updater) movedTags(ctx context.Context, s *subject, since time.Time) (images, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	moved := images{}
	for _, container := range s.fields.Keys("spec.containers") {
		tag := update.Tag(s.fields, container)
		if tag == "" {
			continue
		}

		digest, err := u.tags.head(ctx, tag, since, u.cfg.Now())
		if err != nil {
			return nil, err
		}
		current, err := u.tags.allEqual(ctx, tag, s.running[container], digest)
		if err != nil {
			return nil, err
		}
		image := tag + "@" + digest
		if current || s.hasTried(container, image) {
			continue
		}
		replaced, err := u.tags.anyEqual(ctx, tag, s.replaced(), digest)
		if err != nil {
			return nil, err
		}
		if !replaced {
			moved[container] = image
		}
	}
	return moved, nil
}

// recordFound returns the change that records the moved tags, and whether the deployment lacks it.
func recordFound(s *subject, moved images, now time.Time) (change Change, isNews bool) {
	edit := s.patch()
	for container, image := range moved {
		if known, _ := s.found(container); known != image {
			edit.Fields[api.Child(update.Found, container)] = api.List(image, now.UTC().Format(time.RFC3339))
		}
	}
	for _, container := range s.fields.Keys(update.Found) {
		if moved[container] == "" {
			edit.Unset = append(edit.Unset, api.Child(update.Found, container))
		}
	}
	return Change{Edit: edit, Message: "found " + cmp.Or(moved.String(), "no new image")}, len(edit.Fields)+len(edit.Unset) > 0
}

// mayBegin returns why a deployment must not be updated now, or nil.
func (u *Updater) mayBegin(ctx context.Context, key api.Key) error {
	var obstacle error
	if err := u.cfg.Query(ctx, func(c *peer.Core) { obstacle = u.obstacleTo(c, subjectOf(c, key)) }); err != nil {
		return err
	}
	return obstacle
}

func (u *Updater) obstacleTo(c *peer.Core, s *subject) error {
	if s == nil || !s.settled {
		return errors.New("its rollout is unfinished, or not all its pods are ready")
	}

	// A second update would disturb the trial of the first, evict its snapshots, and be undone with it.
	onTrial := map[api.Key]api.Key{} // deployments by volume
	for _, key := range followers(c) {
		if other := subjectOf(c, key); other != nil && other.onTrial {
			for _, snapshot := range other.point.Snapshots {
				onTrial[snapshot.Volume] = key
			}
		}
	}

	editor := access.Behind(s.editor(), c.Trust().Users())
	isBarred := func(key api.Key) bool { return u.privileges.MayReach(editor, c, key) != nil }
	for _, v := range rollback.VolumesOf(c, peer.ObjectPlan{Outcome: peer.Outcome{Key: s.key}}) {
		if v.Key.Namespace != s.key.Namespace { // the author of spec.update may have no rights there
			return errors.New("it depends on a volume of another namespace, of which only a person can take a snapshot")
		}
		if isBarred(v.Key) && !isBarred(s.key) { // the editor of a privileged deployment had the role at that time
			return fmt.Errorf("a snapshot of %s takes the role privileged, which its last editor %s lacks", v.Key, editor.User.Name)
		}
		if other, busy := onTrial[v.Key]; busy {
			return fmt.Errorf("the update of %s also concerns %s, and has not proved to work", other, v.Key)
		}
	}
	return nil
}

// rollOut writes an update. It pulls the images first, so that a failure of the registry is not blamed on them.
func (u *Updater) rollOut(ctx context.Context, s *subject, moved images) error {
	pulling, cancel := context.WithTimeout(ctx, windowLength)
	defer cancel()

	edit := s.patch()
	edit.Fields[update.FieldTrial] = api.Int(int64(s.history.Number() + 1))
	for container, image := range moved {
		if _, err := u.cfg.Registry.Ensure(pulling, image); err != nil && !isForOtherPlatform(err) {
			return err
		}
		edit.Fields[api.Child(update.Images, container)] = api.Str(image)
		edit.Unset = append(edit.Unset, api.Child(update.Found, container))
	}

	if err := u.mayBegin(ctx, s.key); err != nil { // the pulls may have taken long
		return err
	}
	return u.cfg.Commit(ctx, Change{Edit: edit, Message: "update to " + moved.String(), Snapshot: true})
}

// isForOtherPlatform reports whether an image does not suit this machine. It may suit those of the pods.
func isForOtherPlatform(err error) bool {
	step, ok := errors.AsType[*lifecycle.Error](err)
	return ok && step.Code == api.ImagePlatform
}
