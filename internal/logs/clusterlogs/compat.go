package clusterlogs

import (
	"net/http"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/base/rpc"
	"starling.dev/starling/internal/logs"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/kinds/features"
	"starling.dev/starling/peer"
)

// hasOldLogs reports whether a machine's release reads only the logs of single pods. It keeps none of ended pods either.
func hasOldLogs(c *peer.Core, machine string) bool {
	o, exists := c.Cluster(nil).Object(api.Key{Kind: "Machine", Name: machine})
	return exists && machine != c.Self().Name && features.Lacks(o.Select("status.version", features.Field), features.Operations)
}

// checkRelease fails if the machine that answers has ignored fields of a request.
func checkRelease(req *apiv1.LogsRequest, in *connect.ServerStreamForClient[apiv1.LogLine]) error {
	err := logs.CheckUntil(req, in)
	if (req.GetAll() || req.GetGrep() != "") && rpc.LacksFields(in, apiv1.LogsHeader) {
		err = logs.ErrOldRelease
	}
	if err == nil || req.GetAll() {
		return err
	}
	return api.Errorf(api.Invalid, "the machine of %s: %w", wire.KeyOf(req.GetKey()), err)
}

// nameOlder adds the machines with selected pods and an older release to the header of an answer.
func nameOlder(c *peer.Core, q logs.Query, header http.Header) {
	for machine := range podsByMachine(c, q) {
		if hasOldLogs(c, machine) {
			header.Add(logs.OlderHeader, "machine/"+machine)
		}
	}
}
