package data

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/pod"
)

// harmless lists the subcommands that change no data, so that an app's name may stand for its volume.
var harmless = []string{"backup", "backups", "history", "verify"}

// volumeOfApp handles a missing volume whose name is an app's. For a harmless command, it returns the app's only volume, and
// otherwise an error that names the volumes. For any other name, it returns notFound.
func volumeOfApp(cmd *cobra.Command, c *command.Parts, missing *apiv1.Key, notFound error) (*apiv1.Key, error) {
	if !c.Keys.NeverExisted(cmd.Context(), missing) {
		return nil, notFound
	}
	keys := volumesOf(cmd.Context(), c, missing.GetNamespace(), missing.GetName())
	if len(keys) == 0 {
		return nil, notFound
	}
	if len(keys) == 1 && slices.Contains(harmless, cmd.Name()) {
		c.Term.Say("note: this is %s", keys[0])
		return client.KeyTo(keys[0]), nil
	}

	var names []string
	for _, key := range keys {
		names = append(names, key.String())
	}
	return nil, api.Errorf(api.NotFound, "%s is an app; name its volume: %s", missing.GetName(), strings.Join(names, " or "))
}

// volumesOf returns the volumes that the pods of an app use, sorted.
func volumesOf(ctx context.Context, c *command.Parts, namespace, app string) (keys []api.Key) {
	got, _ := c.Conn.Peer().Get(ctx, &apiv1.GetRequest{Namespace: namespace}) // without an answer, the first error stands
	named := map[string]bool{}
	for _, o := range got.GetObjects() {
		named[o.GetId()] = o.GetKey().GetName() == app
	}

	for _, o := range got.GetObjects() {
		if kinds.Catalog().Table(o.GetKey().GetKind()).HasContainers && (named[o.GetId()] || named[client.ParentID(o)]) {
			for _, need := range pod.Volumes(client.KeyOf(o.GetKey()), o.GetFields()) {
				keys = append(keys, need.Key)
			}
		}
	}
	slices.SortFunc(keys, api.Key.Compare)
	return slices.Compact(keys)
}
