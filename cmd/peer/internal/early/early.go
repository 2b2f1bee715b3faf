package early

import (
	"os"
	"runtime"
	"runtime/debug"
)

// startPercent lets the heap grow to 16 MiB instead of 4 before the first collection.
const startPercent = 400

func init() {
	if os.Getenv("GOGC") == "" {
		runtime.AddCleanup(new([16]byte), restore, debug.SetGCPercent(startPercent))
	}
}

// restore returns to the usual pace. The first collection calls it, since it frees the object of init.
func restore(percent int) { debug.SetGCPercent(percent) }
