package cli

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/containers"
	"starling.dev/starling/cmd/peer/internal/specs"
	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/cmd/peer/internal/workloads"
)

const composeHelp = `Run Compose's commands for the project in this directory. For another project, write -n PROJECT after the command.
"peer deploy" also builds the images, and "peer plan -f compose.yaml" checks the file.`

// composeCommand returns `peer compose`, which runs our commands for the project in this directory.
func composeCommand(c *command.Parts) *cobra.Command {
	group := &cobra.Command{
		Use: "compose", Long: composeHelp, Hidden: true, DisableFlagParsing: true, Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if slices.Contains(args, "--help") || slices.Contains(args, "-h") {
				return cmd.Help()
			}
			return errors.New("`peer compose` has the commands up, down, ls, ps, logs, exec, run, restart, stop and start; " +
				"`peer deploy` also builds the images, and `peer plan -f compose.yaml` checks the file")
		},
	}

	ps, logs := podList(c, "ps"), perService(c, containers.LogsCommand(c))
	ps.Args = wholeProject
	logs.Args = func(_ *cobra.Command, args []string) error {
		if len(args) > 1 {
			return errors.New("name one service, or none for the whole project")
		}
		return nil
	}
	group.AddCommand(composeUp(c), composeDown(c), alias(listOf(c, "namespaces"), "ls"), inProject(c, ps), logs,
		inProject(c, interactive(c, alias(containers.ExecCommand(c), "exec SERVICE COMMAND"))),
		interactive(c, containers.ComposeRunCommand(c, specs.NewRunFiles(c))),
		perService(c, workloads.RestartCommand(c)), perService(c, workloads.StopCommand(c)), perService(c, workloads.StartCommand(c)))
	for _, cmd := range group.Commands() {
		cmd.Hidden = false // the group's help lists them
	}
	return group
}

// inProject makes the project in this directory the default of a command's -n.
func inProject(c *command.Parts, cmd *cobra.Command) *cobra.Command {
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		project, err := specs.ProjectHere(cmd.Context(), c)
		if err != nil {
			return err
		}
		return cmd.Flags().Set("namespace", project)
	}
	return cmd
}

// perService runs a command for each service that is named, or else for the whole project.
func perService(c *command.Parts, cmd *cobra.Command) *cobra.Command {
	run := cmd.RunE
	cmd.Args = cobra.ArbitraryArgs
	cmd.RunE = func(cmd *cobra.Command, names []string) error {
		if len(names) == 0 {
			return run(cmd, []string{"namespace/" + c.Keys.GivenNamespace()})
		}
		for _, name := range names {
			if err := run(cmd, []string{name}); err != nil {
				return err
			}
		}
		return nil
	}
	return inProject(c, alias(cmd, cmd.Name()+" [SERVICE]"))
}

// interactive gives Compose's defaults to exec or run: the command passes on the input and the terminal, and needs no --.
func interactive(c *command.Parts, cmd *cobra.Command) *cobra.Command {
	preset(cmd, "stdin", "true")
	cmd.Flags().SetInterspersed(false)
	plain := cmd.Flags().BoolP("no-tty", "T", false, "allocate no terminal")

	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !*plain && !cmd.Flags().Changed("tty") && c.Term.HasTerminal() && terminal.IsTerminal(c.Term.RawOut) {
			preset(cmd, "tty", "true")
		}
		if len(args) > 2 && args[1] == "--" {
			args = slices.Delete(args, 1, 2)
		}
		return run(cmd, args)
	}
	return cmd
}

// composeUp deploys the project in this directory. It takes no arguments, which Compose would read as services.
func composeUp(c *command.Parts) *cobra.Command {
	cmd := alias(specs.ComposeUpCommand(c), "up")
	cmd.Args = wholeProject
	return cmd
}

// composeDown deletes the project in this directory.
func composeDown(c *command.Parts) *cobra.Command {
	cmd := alias(specs.DeleteCommand(c), "down")
	cmd.Args = wholeProject
	withData := cmd.Flag("with-data")
	cmd.Flags().VarPF(withData.Value, "volumes", "v", "the same as --with-data").NoOptDefVal = withData.NoOptDefVal
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if cmd.Flags().Changed("filename") {
			return nil
		}
		return specs.FindFiles(cmd, ".")
	}
	return cmd
}

func wholeProject(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		return fmt.Errorf("unexpected argument %q: `%s` acts on the whole project", args[0], cmd.CommandPath())
	}
	return nil
}
