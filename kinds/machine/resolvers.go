package machine

// ResolversDown is the code of the finding that follows from the DNS queries that a machine forwards for its pods.
const ResolversDown = "ResolversDown"
