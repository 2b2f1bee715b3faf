package web

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// commands lists the commands behind buttons. None of them reads or writes a file of this computer, or runs a program there.
var commands = []string{
	"alert test", "delete", "job cancel", "job run", "machine drain", "machine resume", "restart", "roll", "rollback",
	"scale", "secret set", "start", "stop", "switch", "upgrade finish", "volume backup", "volume restore",
}

// flags lists the flags that these commands may have.
var flags = []string{"--at", "--cancel", "--plan", "--skip", "--to", "--yes"}

// checkCommand returns an error unless a button may run a command line.
func checkCommand(args []string) error {
	known := slices.ContainsFunc(commands, func(command string) bool {
		words := strings.Fields(command)
		return len(args) >= len(words) && slices.Equal(args[:len(words)], words)
	})
	otherFlag := slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-") && !slices.Contains(flags, arg) })

	if !known || otherFlag {
		return fmt.Errorf("the dashboard does not run `peer %s`; run it in a terminal", strings.Join(args, " "))
	}
	return nil
}

// commandRequest asks for a command.
type commandRequest struct {
	Args  []string `json:"args"`
	Input string   `json:"input"`
}

// commandOutput is a part of a command's output. The last one has the exit code.
type commandOutput struct {
	Text string `json:"text"`
	Exit *int   `json:"exit,omitempty"`
}

// runCommand runs a command for a page. The command goes on without the page, until running ends.
func runCommand(running context.Context, program Program) func(context.Context, page) error {
	return func(ctx context.Context, p page) error {
		var request commandRequest
		if err := p.receive(ctx, &request); err != nil {
			return err
		}
		if err := checkCommand(request.Args); err != nil {
			return err
		}

		ctx = p.conn.CloseRead(ctx)
		exit := program.Run(running, request.Args, strings.NewReader(request.Input), pageWriter{ctx, p})
		return p.send(ctx, commandOutput{Exit: &exit})
	}
}

// pageWriter sends a command's output to a page. It never fails, since that would end the command.
type pageWriter struct {
	ctx context.Context
	to  page
}

func (w pageWriter) Write(text []byte) (int, error) {
	_ = w.to.send(w.ctx, commandOutput{Text: string(text)})
	return len(text), nil
}
