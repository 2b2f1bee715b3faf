package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"starling.dev/starling/cmd/peer/internal/cluster"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/containers"
	"starling.dev/starling/cmd/peer/internal/data"
	"starling.dev/starling/cmd/peer/internal/inspect"
	"starling.dev/starling/cmd/peer/internal/specs"
	"starling.dev/starling/cmd/peer/internal/workloads"
)

// habitCommands returns commands for words that people know from other tools. A word with the same meaning as one of our
// commands runs that command. Any other word returns an error that says what to use instead. All of them are hidden.
func habitCommands(c *command.Parts) []*cobra.Command {
	list := []*cobra.Command{
		alias(inspect.StatusCommand(c), "describe [KIND|OBJ]"),
		alias(specs.PlanCommand(c), "diff"),
		podList(c, "ps"),
		preset(alias(inspect.GetCommand(c), "inspect OBJ"), "output", "yaml"),
		alias(inspect.GetCommand(c), "ls [KIND|OBJ]"),
		alias(cluster.MachineListCommand(c), "cluster-info"),
		alias(specs.DeleteCommand(c), "rm OBJ... | -f FILE"),
		alias(specs.RollbackCommand(c), "undelete OBJ"),
		workloads.ScaleCommand(c),
		alias(containers.ForwardCommand(c), "port-forward OBJ LOCAL:REMOTE"),
		alias(inspect.TopCommand(c), "stats"),
		alias(data.ImageListCommand(c), "images"),
		alias(cluster.MachineCommand(c), "node"), alias(cluster.MachineCommand(c), "machines"), alias(cluster.MachineListCommand(c), "nodes"),
		alias(cluster.MachineDrainCommand(c), "drain NAME"), alias(cluster.MachineResumeCommand(c), "uncordon NAME"),
		alias(data.ImageLoadCommand(c), "load -i FILE"),
		composeCommand(c),
		versionCommand(c.Build.Version),
	}
	subcommands := habitSubcommands(c)
	for word, instead := range otherwise {
		cmd := otherwiseCommand(word, instead)
		cmd.AddCommand(subcommands[word]...)
		list = append(list, cmd)
	}
	return list
}

// habitSubcommands returns, for some words of [otherwise], those of their subcommands whose meaning is certain, or that
// have a hint of their own.
func habitSubcommands(c *command.Parts) map[string][]*cobra.Command {
	return map[string][]*cobra.Command{
		"rollout": {
			preset(preset(alias(workloads.WaitCommand(c), "status OBJ"), "for", "converged"), "timeout", "10m"),
			alias(specs.RollbackCommand(c), "undo OBJ"),
			alias(inspect.HistoryCommand(c), "history OBJ"),
			alias(workloads.RestartCommand(c), "restart OBJ"),
			behind(workloads.RollCommand(c), "pause OBJ", "pause"),
		},
		"config": {
			alias(subcommandOf(cluster.ContextCommand(c), "ls"), "get-contexts"),
			alias(subcommandOf(cluster.ContextCommand(c), "use"), "use-context NAME"),
		},
		"create": {
			otherwiseCommand("secret", "use `peer secret set SECRET NAME` to type or pipe in a value, or `peer secret import SECRET .env`"),
			otherwiseCommand("configmap", "put the values or the files' text into a Config, and run `peer apply -f FILE`:\n"+configExample),
		},
		"set":       {otherwiseCommand("env", "run `peer edit OBJ`, and write env: {NAME: VALUE} beside the container's image")},
		"container": {podList(c, "ls"), alias(containers.LogsCommand(c), "logs OBJ")},
		"namespace": {alias(listOf(c, "namespaces"), "ls")},
		"service":   {alias(listOf(c, "services"), "ls"), alias(containers.LogsCommand(c), "logs OBJ"), workloads.ScaleCommand(c)},
	}
}

func podList(c *command.Parts, use string) *cobra.Command {
	cmd := alias(listOf(c, "pods"), use)
	cmd.Aliases = nil
	command.Tolerate(cmd, "all", "a")
	return cmd
}

// subcommandOf returns the subcommand of a group that has a name.
func subcommandOf(group *cobra.Command, name string) *cobra.Command {
	cmd, _, _ := group.Find([]string{name}) // the names are valid constants
	cmd.Aliases = nil
	return cmd
}

// preset changes the default of a flag.
func preset(cmd *cobra.Command, name, value string) *cobra.Command {
	flag := cmd.Flags().Lookup(name)
	flag.DefValue = value
	_ = flag.Value.Set(value) // the values are valid constants
	return cmd
}

// behind returns a command that runs cmd with one object, followed by fixed arguments.
func behind(cmd *cobra.Command, use string, last ...string) *cobra.Command {
	run := cmd.RunE
	cmd.Args = command.ExactArgs(1, "one object")
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return run(cmd, append(args[:1:1], last...)) }
	return alias(cmd, use)
}

func versionCommand(version string) *cobra.Command {
	return &cobra.Command{
		Use: "version", Hidden: true, Short: "Print the version", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "peer version %s\n", version)
			return err
		},
	}
}

const configExample = `  {kind: Config, name: web, spec: {values: {greeting: hi}, files: {app.toml: "workers = 4"}}}`

const exposeHint = "other pods already reach a deployment by its name, and you can with `peer forward OBJ 8080:80`.\n" +
	"For visitors, write a Site (see `peer explain site.spec`), and run `peer apply -f FILE`"

// otherwise says what to use here in place of other tools' commands.
var otherwise = map[string]string{
	"create":        "use `peer apply -f FILE` to create or update objects, or `peer run NAME --image IMAGE` to create a pod without a file",
	"replace":       "use `peer apply -f FILE` with the whole spec; fields that the file no longer contains are removed",
	"patch":         "use `peer edit OBJ`, or `peer get OBJ -o yaml` and `peer apply -f FILE`",
	"set":           "use `peer edit OBJ`, or `peer get OBJ -o yaml` and `peer apply -f FILE`",
	"rollout":       "use `peer status OBJ` and `peer wait OBJ` to follow a rollout, `peer roll OBJ 10%|pause|abort` to control it, `peer rollback OBJ` to undo it, `peer restart OBJ` to restart pods in place, and `peer history OBJ` to list revisions",
	"expose":        exposeHint,
	"autoscale":     "let the number of pods follow the load: see `peer explain deployment.spec.scale`",
	"label":         "use `peer machine label NAME KEY=VALUE` for machines, and spec.labels (`peer edit OBJ`) for pods",
	"annotate":      "objects have no annotations; add a note to a change with `peer apply -m NOTE -f FILE`",
	"cordon":        "use `peer machine drain NAME` to move all pods away and accept no new ones, and `peer machine resume NAME` to end that",
	"taint":         "label machines with `peer machine label NAME KEY=VALUE`, and set spec.require in the pods",
	"api-resources": "use `peer explain KIND`, and `peer explain ?` to list the kinds",
	"info":          "use `peer machine ls` to list the machines, `peer status` for the state of all objects, and `peer doctor` to check this machine",
	"config":        "use `peer context` to choose a cluster, or a Config (see `peer explain config`) for the settings of containers",
	"auth":          "use `peer can` to check a right, `peer user` to manage roles, and `peer history` to see who changed what",
	"attach":        "use `peer logs OBJ -f` to follow the output of a container, or `peer exec -it OBJ -- COMMAND` to run a command in it",
	"kill":          "use `peer restart OBJ` to restart a pod in place, `peer stop OBJ` to stop it, or `peer delete OBJ` to delete it",
	"pull":          "pods pull their images; use `peer update PROJECT` for newer ones, or `peer image load -f FILE` without a registry",
	"push":          "use `peer image load -f FILE`; the other machines fetch the image from there",
	"build":         "build images with another tool, and load them with `docker save IMAGE | peer image load -f -`",
	"init":          "use `peer up` to create a cluster on this machine, `peer install` to run it as a service, and `peer invite` to add other machines",
	"swarm":         "use `peer up` to create a cluster on this machine, `peer invite` to add other machines, and `peer leave` to leave",
	"server":        "there is no server; run `peer up` on each machine",
	"agent":         "all machines run the same program: `peer up`",
	"token":         "use `peer invite` for a machine's token, and `peer user token` for a program's",
	"alloc":         "use `peer get pods -o wide` to see where pods run, and `peer logs OBJ` or `peer exec OBJ -- COMMAND` to look inside",
	"service":       "use `peer get services` to list services, `peer apply -f FILE` to create them, and `peer roll OBJ 10%` to roll out a deployment",
	"stack":         "use `peer apply -f compose.yaml` for a Compose file",
	"container":     "use `peer get pods` to list pods, and `peer logs OBJ` or `peer exec OBJ -- COMMAND` to look inside",
	"network":       "all pods are on one network; `peer status machine/NAME --net` shows a machine's part of it",
	"namespace":     "namespaces need not be created: name one with -n, as in `peer apply -f FILE -n shop`; `peer get namespaces` lists them",
	"rename":        "objects can't be renamed: apply the output of `peer get OBJ -o yaml` with another name, and then run `peer delete OBJ`",
}

func otherwiseCommand(word, instead string) *cobra.Command {
	return &cobra.Command{
		Use: word, Hidden: true, DisableFlagParsing: true, Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return errors.New("unknown command `" + cmd.CommandPath() + "`; " + instead)
		},
	}
}
