package takeover

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	clientvolumes "starling.dev/starling/cmd/peer/internal/volumes"
	"starling.dev/starling/compose"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/internal/progress"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/kinds/volume"
)

// createVolumes writes the record, and gives the missing volumes their home on this machine.
func (t *Takeover) createVolumes(ctx context.Context, p *Plan) error {
	var edits []*apiv1.Edit
	for _, c := range p.sortedCopies() {
		old, err := get(ctx, t.Peer, c.Key)
		if err != nil {
			return err
		}
		if old == nil {
			edits = append(edits, &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_APPLY, Key: client.KeyTo(c.Key), Fields: c.Fields})
		}
	}
	if _, err := t.journal.write(ctx, stageCopying, "copy from Docker", edits...); err != nil {
		return err
	}

	for _, c := range p.sortedCopies() {
		var state volume.State
		err := t.until(ctx, c.Key.String()+" has no home", func() (bool, error) {
			o, err := get(ctx, t.Peer, c.Key)
			state = volume.Read(c.Key, o.GetId(), o.GetFields(), o.GetStatus())
			return state.Held() && state.Request.Machine == "", err
		})
		if err == nil && state.Home() != t.machine {
			v := clientvolumes.Volume{Peer: t.Peer, Key: client.KeyTo(c.Key), Author: t.Author, Print: func(string) {}, Say: t.Say}
			err = v.Move(ctx, t.machine, false)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// until polls until a condition holds, or the session's timeout is over. Errors count only then, since the peer may be restarting.
func (t *Takeover) until(ctx context.Context, problem string, holds func() (bool, error)) error {
	const poll = 100 * time.Millisecond

	for began, told := time.Now(), false; ; {
		ok, err := holds()
		if err != nil && !told && ctx.Err() == nil {
			told = true
			t.Say("waiting up to %s for the peer: %v", api.FormatDuration(t.Timeout), client.AsError(err))
		}

		switch late := time.Since(began) > t.Timeout; {
		case ok && err == nil:
			return nil
		case late && err != nil:
			return client.AsError(err)
		case late:
			return fmt.Errorf("%s after %s; see `peer status`", problem, api.FormatDuration(t.Timeout))
		case !syncs.After(ctx, poll):
			return ctx.Err()
		}
	}
}

// copyData makes the volumes equal to Docker's data. Only files that have changed since the last round are read.
func (t *Takeover) copyData(ctx context.Context, p *Plan) error {
	for _, c := range p.sortedCopies() {
		count := progress.Counter(ctx, "copying to "+c.Key.String())
		err := volumes.Import{Volume: c.Key, Path: c.source, Origin: t.journal.id}.Send(ctx, t.Peer.ImportVolume, count)
		count(0, 0)
		if err != nil {
			return fmt.Errorf("copy %s to %s: %w", c.shown, c.Key, err)
		}
	}
	return nil
}

// importImages gives the cluster the images of Docker's containers, and puts them into the edits and the record.
func (t *Takeover) importImages(ctx context.Context, p *Plan) (err error) {
	type source struct{ id, name string }
	imported, images := map[source]string{}, map[string]compose.AdoptedImage{}

	for _, name := range slices.Sorted(maps.Keys(p.containers)) {
		s := p.project.Services[name]
		f := p.fields(s.Workload)
		from := source{p.containers[name][0].Image, f.String(s.Container + ".image")}
		if imported[from] == "" {
			if imported[from], err = t.Import(ctx, from.id, from.name); err != nil {
				return fmt.Errorf("%w\nIf Docker has lost parts of that image, run `docker compose up -d --force-recreate --pull always`", err)
			}
		}

		images[name] = compose.AdoptedImage{Written: from.name, Imported: imported[from]}
		f[pinField(s, f)] = api.Str(imported[from])
		delete(f, s.Container+".refresh")
	}
	t.journal.Adoption.Images = images
	return nil
}

// pinField returns the field for the digest of a service's image. If possible, the image keeps its tag, so that updates can follow that.
func pinField(s compose.Service, f api.Fields) string {
	container := strings.TrimPrefix(s.Container, "spec.containers.")
	updated := api.Child(update.Images, container)
	hasPods := kinds.Catalog().Table(s.Workload.Kind).Children != ""
	if hasPods && !s.Built && update.IsInRegistry(update.Tag(f, container)) {
		return updated
	}
	return s.Container + ".image"
}

// demandNew marks the edits that create deployments with Docker's images. They would otherwise get the images of deleted ones.
func (t *Takeover) demandNew(ctx context.Context, edits []*apiv1.Edit) error {
	for _, e := range edits {
		if len(api.Fields(e.GetFields()).Keys(update.Images)) == 0 {
			continue
		}
		existing, err := get(ctx, t.Peer, client.KeyOf(e.GetKey()))
		if err != nil {
			return err
		}
		e.MustNotExist = existing == nil
	}
	return nil
}
