package host

import "time"

// Hook is a command that runs in a container after its start, or before its stop signal. Runtimes store it as JSON.
type Hook struct {
	Name    string   `json:"name"`
	Command []string `json:"command"`
	// User and WorkDir replace those of the container. Env adds variables, as NAME=value. All are optional.
	User    string   `json:"user,omitempty"`
	WorkDir string   `json:"workdir,omitempty"`
	Env     []string `json:"env,omitempty"`
	// Timeout must be positive.
	Timeout time.Duration `json:"timeout"`
}
