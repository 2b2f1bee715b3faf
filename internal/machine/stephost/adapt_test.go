package stephost

import (
	"context"
	"errors"
	"slices"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/host"
	"starling.dev/starling/lifecycle"
)

// released is a host whose optional parts a test chooses.
type released struct {
	host.Host
	images     host.Images
	containers host.Containers
	volumes    host.Volumes
}

func (r released) Images() host.Images         { return r.images }
func (r released) Containers() host.Containers { return r.containers }
func (r released) Volumes() host.Volumes       { return r.volumes }

type renewing struct{ host.Images }

func (renewing) Renew(context.Context, string) (string, error) { return "renewed", nil }

type refreshing struct{ renewing }

func (refreshing) Refresh(context.Context, string) (string, string, error) {
	return "old", "stale", nil
}

// finding has one of the three optional parts of containers.
type finding struct{ host.Containers }

func (finding) HasContainer(context.Context, string, string) bool { return true }

type syncing struct {
	host.Volumes
	host.Syncer
}

func TestHasNamesOnlyTheHostsOwnParts(t *testing.T) {
	hosts := map[Part]lifecycle.Host{
		Certificates: struct {
			released
			host.Certifier
		}{},
		Data: struct {
			released
			host.DataProvider
		}{},
		Leases: struct {
			released
			host.Leaser
		}{},
		Shares: struct {
			released
			host.Sharer
		}{},
		Sync: released{volumes: syncing{}},
	}
	for want, h := range hosts {
		got := slices.DeleteFunc([]Part{Certificates, Data, Leases, Shares, Sync}, func(p Part) bool { return !Adapt(h).Has(p) })
		if !slices.Equal(got, []Part{want}) {
			t.Errorf("got the parts %v, want only %v", got, want)
		}
	}
}

func TestRefreshFallsBackToRenew(t *testing.T) {
	for _, tt := range []struct {
		images        host.Images
		digest, stale string
	}{{renewing{}, "renewed", ""}, {refreshing{}, "old", "stale"}} {
		digest, stale, err := Adapt(released{images: tt.images}).Refresh(t.Context(), "web:1")
		if digest != tt.digest || stale != tt.stale || err != nil {
			t.Errorf("%T: got %q, %q, %v; want %q, %q", tt.images, digest, stale, err, tt.digest, tt.stale)
		}
	}
}

func TestEachPartOfContainersFallsBackAlone(t *testing.T) {
	h := Adapt(released{containers: finding{}})
	h.NoteImage("pod", "app", "web:1", "sha256:1")

	found, noted := h.HasContainer(t.Context(), "pod", "app"), h.NotedImage("pod", "app", "web:1")
	if !found || noted != "" {
		t.Errorf("got the container %v and the note %q; want true and none", found, noted)
	}
}

func TestPodWithoutNeedsStartsAndEndsOnABareHost(t *testing.T) {
	h := Adapt(released{})
	if !h.Passes(t.Context(), "pod", "sidecar", "1") {
		t.Error("a sidecar holds up the other containers, want it to pass")
	}

	h.Shares().Unblock("pod", nil, 0)()
	err := errors.Join(h.Leases().Drop("pod"), h.Data().Prune("pod", nil), h.Shares().Prune("pod", nil), h.RemoveImageVolumes("pod"))
	if err != nil {
		t.Errorf("got %v from cleaning up, want no error", err)
	}
}

func TestCustomLoopWaitsOnABareHost(t *testing.T) {
	_, err := Adapt(released{}).CustomLoops().Call(t.Context(), host.LoopCall{Loop: "dns", Inputs: lifecycle.Inputs{Machine: "a"}})

	got, ok := errors.AsType[*lifecycle.Error](err)
	if !ok || got.Code != api.LoopDetached || !got.Wait || got.Message != host.Detached("dns", "a") {
		t.Errorf("got %#v, want a wait for the loop dns on a", err)
	}
}
