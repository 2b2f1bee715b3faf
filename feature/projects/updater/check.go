package updater

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/kinds/project/update"
)

// move is a tag that means another image than some containers run.
type move struct {
	tag, digest string
	// behind has those containers. idle has the containers without pods, which get the image with them.
	behind, idle []container
	// isBack means that the image ran or was tried before. A stale mirror may name it, so it is only reported.
	isBack bool
}

func (m move) image() string { return m.tag + "@" + m.digest }

// add lists a container as behind or idle, unless it runs the image.
func (m *move) add(c container, current bool) {
	switch {
	case !current:
		m.behind = append(m.behind, c)
	case !c.hasRun():
		m.idle = append(m.idle, c)
	}
}

// describe lists some images, with short digests.
func describe(moves []move) string {
	var list []string
	for _, m := range moves {
		list = append(list, shorten(m.image()))
	}
	return strings.Join(list, ", ")
}

func shorten(image string) string {
	tag, digest, _ := strings.Cut(image, "@")
	return fmt.Sprintf("%s@%.19s", tag, digest)
}

// check takes one step towards the update of a group, for the tags of the deployments whose time has come. It records the new images,
// or else rolls out those that are old enough.
func (u *Updater) check(ctx context.Context, g, due group) error {
	var opened time.Time
	for _, s := range due {
		if s.window.opened.After(opened) {
			opened = s.window.opened
		}
	}

	moves, err := u.moves(ctx, g, due.tags(), opened)
	if err == nil {
		moves, err = u.withoutTried(ctx, moves)
	}
	if err != nil {
		return u.pause(due, err)
	}
	if change := recordFound(g, due.tags(), moves, u.cfg.Now()); len(change.Edits) > 0 {
		return u.cfg.Commit(ctx, change, g.keys())
	}

	moves = slices.DeleteFunc(moves, func(m move) bool { return m.isBack || g[0].onlyReports() })
	if len(moves) == 0 {
		for _, s := range due {
			s.window.close()
		}
		return nil
	}

	moves = slices.DeleteFunc(moves, func(m move) bool { return !m.isOldEnough(g, u.cfg.Now()) })
	if len(moves) == 0 {
		return nil
	}
	if err := u.mayBegin(ctx, moves); err != nil {
		return err
	}
	return u.pause(due, u.rollOut(ctx, g, moves))
}

// pause delays the next attempt after an error, and returns that.
func (u *Updater) pause(due group, err error) error {
	for _, s := range due {
		if err != nil {
			s.window.retry = u.cfg.Now().Add(retryAfter)
		}
	}
	return err
}

// isOldEnough reports whether the image has had the longest minAge of all containers with its tag.
func (m move) isOldEnough(g group, now time.Time) bool {
	var age time.Duration
	for _, c := range m.behind {
		_, since := c.found()
		age = max(age, now.Sub(since))
	}
	return !slices.ContainsFunc(g.following(m.tag), func(c container) bool { return age < c.of.fields.Duration(update.FieldMinAge) })
}

// moves returns those of some tags that have moved. It accepts the registries' answers since a time.
func (u *Updater) moves(ctx context.Context, g group, tags []string, since time.Time) (list []move, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	for _, tag := range tags {
		all := g.following(tag)
		if !slices.ContainsFunc(all, container.hasRun) {
			continue
		}

		m, err := u.inRegistry(ctx, tag, all, since)
		if err != nil {
			return nil, err
		}
		if len(m.behind) > 0 {
			list = append(list, m)
		}
	}
	return list, nil
}

// inRegistry compares containers with the image that their tag has had in its registry since a time.
func (u *Updater) inRegistry(ctx context.Context, tag string, all []container, since time.Time) (move, error) {
	digest, err := u.tags.head(ctx, tag, since, u.cfg.Now())
	if err != nil {
		return move{}, err
	}

	m := move{tag: tag, digest: digest}
	for _, c := range all {
		current, err := u.tags.allEqual(ctx, c, c.running, digest)
		if err != nil {
			return move{}, err
		}
		m.add(c, current)
	}
	return m, nil
}

// withoutTried leaves out the images of the last updates, which have failed or were rolled back. It sets [move.isBack] of the others.
func (u *Updater) withoutTried(ctx context.Context, moves []move) ([]move, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	moves = slices.DeleteFunc(moves, func(m move) bool {
		return slices.ContainsFunc(m.behind, func(c container) bool { return c.isSetBy(c.of.last.Rev, m.image()) })
	})
	for i, m := range moves {
		for _, c := range m.behind {
			isBack, err := u.tags.anyIdentical(ctx, c.tag, c.earlier(), m.digest)
			if err != nil {
				return nil, err
			}
			moves[i].isBack = moves[i].isBack || isBack
		}
	}
	return moves, nil
}

// recordFound returns the change that records which of some tags have moved. It has no edits if the deployments know that.
func recordFound(g group, tags []string, moves []move, now time.Time) projects.Change {
	wanted := map[*subject]map[string]string{} // the images by container
	for _, s := range g {
		wanted[s] = map[string]string{}
	}
	for _, m := range moves {
		for _, c := range m.behind {
			wanted[c.of][c.name] = m.image()
		}
	}

	var edits patches
	for _, s := range g {
		for _, c := range s.containers {
			if known, _ := c.found(); wanted[s][c.name] != "" && wanted[s][c.name] != known {
				edits.of(s.key, s.history).Fields[c.path(update.Found)] = api.List(wanted[s][c.name], now.UTC().Format(time.RFC3339))
			}
		}
		for _, name := range s.fields.Keys(update.Found) {
			if tag := update.Tag(s.fields, name); wanted[s][name] == "" && (!update.Follows(s.fields, name) || slices.Contains(tags, tag)) {
				edit := edits.of(s.key, s.history)
				edit.Unset = append(edit.Unset, api.Child(update.Found, name))
			}
		}
	}
	return projects.Change{Edits: edits, Message: "found " + cmp.Or(describe(moves), "no new image")}
}
