package job

import "starling.dev/starling/api"

// PodSpec returns the spec that the pods of a job share.
func PodSpec(f api.Fields) api.Fields { return podSpec(f) }
