package remote

import (
	"fmt"
	"strings"

	"starling.dev/starling/internal/claims"
)

// programsOf returns the commands that show whether a host has the packages with a need, separated by spaces.
func programsOf(need claims.Need) string {
	var programs []string
	for _, p := range claims.Packages() {
		if p.Need == need && p.Program != "" {
			programs = append(programs, p.Program)
		}
	}
	return strings.Join(programs, " ")
}

// installScript returns a script that installs the missing packages with a need. A program may come from another package, such as
// Docker's containerd.io, which the distribution's would remove.
func installScript(need claims.Need) string {
	script := "packages=\n"
	for _, p := range claims.Packages() {
		if p.Need == need {
			script += fmt.Sprintf("command -v '%s' >/dev/null || packages=\"$packages %s\"\n", p.Program, p.Name)
		}
	}
	return script + `command -v apt-get >/dev/null || { echo "install these packages there first:$packages" >&2; exit 1; }
export DEBIAN_FRONTEND=noninteractive
apt-get -qq update
apt-get -qq -o DPkg::Lock::Timeout=300 install -y --no-install-recommends $packages`
}
