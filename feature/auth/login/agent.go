package login

import (
	"context"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"starling.dev/starling/internal/lazy"
)

// agent is the socket of an SSH agent. The empty one is that of the environment.
type agent string

// command returns a command of OpenSSH that uses the agent.
func (a agent) command(ctx context.Context, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	if a != "" {
		cmd.Env = append(os.Environ(), "SSH_AUTH_SOCK="+string(a))
	}
	return cmd
}

// AgentSigners returns the keys of the agents that ssh uses for the hosts of some addresses, and of the environment's agent.
func AgentSigners(ctx context.Context, home string, addresses []string) (list []Signer) {
	var agents []agent
	for _, address := range addresses {
		if a := identityAgent(ctx, home, address); a != "" && !slices.Contains(agents, a) {
			agents = append(agents, a)
		}
	}

	for _, a := range append(agents, "") {
		held, _ := a.command(ctx, "ssh-add", "-L").Output() // it may not run
		for line := range strings.Lines(string(held)) {
			if fingerprint := Fingerprint(line); fingerprint != "" {
				list = append(list, Signer{fingerprint, a.signer(line)})
			}
		}
	}
	return list
}

// plainHost matches a host that is safe to pass to ssh, whose settings may put it into a shell command.
var plainHost = lazy.Regexp(`^[\w:][\w.:-]*$`)

// identityAgent returns the agent that the settings of ssh name for the host of an address, or "". It connects to nothing.
func identityAgent(ctx context.Context, home, address string) agent {
	host, _, _ := net.SplitHostPort(address)
	if !plainHost().MatchString(host) {
		return ""
	}

	settings, _ := exec.CommandContext(ctx, "ssh", "-G", host).Output() // without them, the other keys may do
	_, rest, _ := strings.Cut(string(settings), "\nidentityagent ")
	socket, _, _ := strings.Cut(rest, "\n")

	switch socket = strings.TrimSpace(socket); {
	case socket == "none" || socket == "SSH_AUTH_SOCK":
		return ""
	case strings.HasPrefix(socket, "~/"): // older versions print it as it was written
		return agent(filepath.Join(home, socket[2:]))
	}
	return agent(os.ExpandEnv(socket))
}
