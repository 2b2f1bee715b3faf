package sim

import (
	"context"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
)

// The host implements host.DataProvider. It stores no values: a container depends only on the names of their files.

func (h *simHost) Values(_ context.Context, key api.Key, versions map[string]string) (map[string]string, error) {
	return versions, h.obtain(supplyValues, key.String())
}

func (h *simHost) Data() host.Data { return hostData{} }

func (h *simHost) Signal(context.Context, string, string, string) error { return nil }

// valuesDir holds the mounts of configs and secrets.
const valuesDir = "/values/"

type hostData struct{}

func (hostData) Write(host.DataID, host.Content) error { return nil }
func (hostData) MountDir(id host.DataID, mount string) string {
	return valuesDir + id.Version + "/" + mount
}
func (hostData) EnvFile(id host.DataID) string     { return "/env/" + id.Version }
func (hostData) Prune(string, []host.DataID) error { return nil }
