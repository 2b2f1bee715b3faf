package logs

import "starling.dev/starling/api"

// ErrOldRelease means that a machine has ignored the fields all and grep.
var ErrOldRelease = api.Errorf(api.Invalid, "its release can't merge or search logs; run `peer upgrade`, or read one pod without --grep")

// OlderHeader is set in the answer for a merged stream if a selected pod is on a machine whose release can't take part in one.
// It has a value such as machine/m2 for each.
const OlderHeader = "Starling-Logs-Older"
