package specs

import (
	"context"
	"io"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/takeover"
	"starling.dev/starling/compose"
)

// ParseCompose returns the edits of `peer apply` for the texts of a Compose file and its .env, and the project with its notes.
func ParseCompose(
	ctx context.Context, peer *client.Client, text, env string, o compose.Options, prune bool,
) ([]*apiv1.Edit, *compose.Project, error) {
	showLoaderWarnings(io.Discard) // they would reach the terminal, and not the page
	o.Cluster, o.Adoption = peer, takeover.Finished(peer)
	project, err := compose.ReadText(ctx, text, env, o)
	if err != nil {
		return nil, nil, err
	}

	_, edits, err := projectEdits(ctx, peer, project, nil, prune)
	return edits, project, err
}
