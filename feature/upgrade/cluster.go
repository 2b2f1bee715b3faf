package upgrade

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/feature/upgrade/release"
	"starling.dev/starling/internal/progress"
	"starling.dev/starling/internal/syncs"
)

// Cluster carries out a person's commands about an upgrade. All fields but Only are required.
type Cluster struct {
	Peer           *client.Client
	Author         string
	Check, Timeout time.Duration // as in Request
	// Only names the machines to upgrade. Default: all that are reachable.
	Only []string
	// Say reports progress.
	Say func(format string, args ...any)
}

// Start upgrades the cluster to the release in the files, and waits for the end. Without files, it continues the
// last upgrade.
func (c *Cluster) Start(ctx context.Context, files []string) error {
	version, digests, err := c.load(ctx, files)
	if err != nil {
		return err
	}
	all, err := c.machines(ctx)
	if err != nil {
		return err
	}
	r := Request{To: cmp.Or(version, latest(all).To), Check: c.Check, Timeout: c.Timeout}
	for _, m := range all {
		if m.To == r.To {
			digests[m.Arch] = cmp.Or(digests[m.Arch], m.Digest)
		}
	}
	if r.To == "" {
		return errors.New("there is no upgrade to finish; start one with `peer upgrade FILE`")
	}
	edits, err := requests(all, r, digests, c.Only)
	if err == nil {
		_, err = c.Peer.Apply(ctx, &apiv1.ApplyRequest{Edits: edits, Author: c.Author, Message: "upgrade to " + r.To})
	}
	if err != nil {
		return err
	}
	err = c.follow(ctx)
	if ctx.Err() != nil {
		c.Say("The upgrade continues. See `peer upgrade status`, or stop it with `peer upgrade pause`.")
	}
	return err
}

// load sends the archives to the peer. It returns their version, and their digests by architecture.
func (c *Cluster) load(ctx context.Context, files []string) (version string, digests map[string]string, err error) {
	digests = map[string]string{}
	for _, file := range files {
		f, err := os.Open(file)
		if err != nil {
			return "", nil, fmt.Errorf("%w; name the archive of a newer or older release, starling_VERSION_linux_ARCH.tar.gz", err)
		}
		defer f.Close()
		got, err := client.Upload(ctx, c.Peer.LoadRelease, progress.Reader(ctx, "sending the release", f))
		if err != nil {
			return "", nil, fmt.Errorf("%s: %w", file, client.AsError(err))
		}
		if version != "" && version != got.GetVersion() {
			return "", nil, fmt.Errorf("the files have two versions, %s and %s; name those of one", version, got.GetVersion())
		}
		version, digests[got.GetArch()] = got.GetVersion(), got.GetDigest()
	}
	return version, digests, nil
}

func (m Machine) selected(only []string) bool {
	return m.Alive && m.Version != "" && (len(only) == 0 || slices.Contains(only, m.Name))
}

// Status returns a table of the machines.
func (c *Cluster) Status(ctx context.Context) ([][]string, error) {
	all, err := c.machines(ctx)
	if err != nil {
		return nil, err
	}
	rows := [][]string{{"MACHINE", "VERSION", "UPGRADE"}}
	for _, m := range all {
		rows = append(rows, []string{m.Name, m.Version, m.describe(all)})
	}
	return rows, nil
}

func (c *Cluster) machines(ctx context.Context) (all []Machine, err error) {
	members, err := c.Peer.Machines(ctx, &apiv1.MachinesRequest{})
	if err != nil {
		return nil, err
	}
	got, err := c.Peer.Get(ctx, &apiv1.GetRequest{Kind: "Machine"})
	objects := map[string]*apiv1.Object{}
	for _, o := range got.GetObjects() {
		objects[o.GetKey().GetName()] = o
	}
	for _, m := range members.GetMachines() {
		if o := objects[m.GetName()]; o != nil {
			all = append(all, MachineOf(m.GetName(), m.GetAlive(), o.GetFields(), o.GetStatus()))
		}
	}
	return all, err
}

// latest returns the request with the greatest number.
func latest(all []Machine) (r Request) {
	for _, m := range all {
		if m.Number > r.Number {
			r = m.Request
		}
	}
	return r
}

// requests returns the edits that make the machines run version r.To. It leaves out silent machines and, unless only
// is empty, those that only doesn't name.
func requests(all []Machine, r Request, digests map[string]string, only []string) (edits []*apiv1.Edit, err error) {
	for _, name := range only {
		if !slices.ContainsFunc(all, func(m Machine) bool { return m.Name == name }) {
			return nil, fmt.Errorf("this cluster has no machine %q; list them with `peer machine ls`", name)
		}
	}
	r.Number = max(latest(all).Number%math.MaxInt64+1, time.Now().UnixMilli())
	for _, m := range all {
		own := r
		own.From, own.Digest = m.Version, digests[m.Arch]
		if own.Digest == "" && m.Version != r.To && m.selected(only) {
			return nil, fmt.Errorf("%s needs %s; pass that file to `peer upgrade`", m.Name, release.ID{Version: r.To, Arch: m.Arch}.File())
		}
		if m.Phase == Checking && m.Alive {
			if m.To != r.To {
				return nil, fmt.Errorf("%s is checking version %s; run `peer upgrade pause`, and try again when `peer upgrade status` shows the result", m.Name, m.To)
			}
			own = m.Request // the result of its probation counts
		}
		own.Paused = !m.selected(only)
		edits = append(edits, patch(m, own.fields()))
	}
	return edits, nil
}

// Pause keeps further machines from beginning their upgrade.
func (c *Cluster) Pause(ctx context.Context) error {
	all, err := c.machines(ctx)
	var edits []*apiv1.Edit
	for _, m := range all {
		if m.Phase == Waiting {
			edits = append(edits, patch(m, api.Fields{requestField + "paused": api.Bool(true)}))
		}
	}
	if len(edits) > 0 {
		_, err = c.Peer.Apply(ctx, &apiv1.ApplyRequest{Edits: edits, Author: c.Author, Message: "pause the upgrade"})
	}
	return err
}

func patch(m Machine, f api.Fields) *apiv1.Edit {
	return &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_PATCH, Key: &apiv1.Key{Kind: "Machine", Name: m.Name}, Fields: f, MustExist: true}
}

// follow reports the progress of the upgrade until it has ended. It fails if a machine does, or if a machine or
// the peer stays silent for longer than a probation explains.
func (c *Cluster) follow(ctx context.Context) error {
	patience := 2*c.Timeout + 30*time.Second
	said, well := map[string]string{}, time.Now()
	for {
		call, cancel := context.WithTimeout(ctx, patience)
		all, trouble := c.machines(call) // fails while the peer restarts
		cancel()
		busy := false
		for _, m := range all {
			if m.Phase == Failed && !m.Paused {
				return fmt.Errorf("%s %s\nIt runs %s, and the upgrade has stopped. Try again with `peer upgrade finish`, or upgrade to another release",
					m.Name, m.describe(all), m.Version)
			}
			if !m.Alive && m.To != "" && !m.Paused {
				trouble = cmp.Or(trouble, errors.New(m.Name+" is silent, and the upgrade waits for it; `peer upgrade finish` continues without it"))
			} else if _, waits := m.waitsFor(all); said[m.Name] != m.Phase && (m.Phase != Waiting || !waits) {
				said[m.Name] = m.Phase
				c.Say("%s: %s", m.Name, m.describe(all))
			}
			busy = busy || m.Phase == Waiting || m.Phase == Checking && m.Alive
		}
		switch {
		case trouble == nil && !busy:
			return nil
		case trouble == nil:
			well = time.Now()
		case time.Since(well) > patience:
			return trouble
		}
		if !syncs.After(ctx, interval) {
			return context.Cause(ctx)
		}
	}
}

// interval is the time between two looks at an upgrade in progress.
const interval = 500 * time.Millisecond
