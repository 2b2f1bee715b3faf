package machine

import "starling.dev/starling/internal/diagnose/finding"

// ResolversDown is the code of the finding that follows from the DNS queries that a machine forwards for its pods.
const ResolversDown = "ResolversDown"

var resolverDocs = []finding.Doc{
	{Code: ResolversDown, Means: "The machine's DNS resolvers fail all recent queries, so its pods find no names outside the cluster."},
}
