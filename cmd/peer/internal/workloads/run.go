package workloads

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/kinds"
)

// appContainer is the name of the container in a pod that `peer run` creates.
const appContainer = "app"

// podFlags holds the flags of `peer run`.
type podFlags struct {
	name, image, cpu, memory, restart, note string
	ports, publish, env, require            []string
}

// RunCommand returns `peer run`.
func RunCommand(c *command.Parts) *cobra.Command {
	var f podFlags
	cmd := &cobra.Command{
		Use: "run NAME --image IMAGE [-- ARGS]", Short: "Create a pod with one container",
		Example: "  peer run web --image localhost/hello:1 --port http=8080 --memory 64Mi -- --listen '[::]:8080'\n" +
			"  peer run --name web -p 8081:8080 localhost/hello:1",
		Args:              f.checkArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if f.name != "" {
				if args, err = f.fromDocker(args, cmd.ArgsLenAtDash()); err != nil {
					return err
				}
			}
			fields, err := f.fields(args[1:])
			if err != nil {
				return err
			}
			key := api.Key{Kind: "Pod", Namespace: c.Keys.NamespaceOfNames(), Name: args[0]}
			return c.Change(cmd.Context(), f.note, &apiv1.Edit{
				Kind: apiv1.EditKind_EDIT_KIND_APPLY, Key: client.KeyTo(key), Fields: fields, MustNotExist: true,
			})
		},
	}
	f.register(cmd)
	c.AddDryRunFlag(cmd)
	command.Tolerate(cmd, "detach", "d")
	return cmd
}

func (f *podFlags) checkArgs(cmd *cobra.Command, args []string) error {
	if f.name != "" {
		return nil // fromDocker checks them
	}

	dash := cmd.ArgsLenAtDash()
	if len(args) == 0 || dash == 0 {
		return errors.New("name the pod: peer run NAME --image IMAGE")
	}
	if dash == 1 || len(args) == 1 {
		return nil
	}
	if f.image != "" {
		return fmt.Errorf("%q: put -- before the container's arguments", args[1])
	}

	line := fmt.Sprintf("peer run %s --image %s", args[0], args[1])
	if len(args) > 2 {
		line += " -- " + strings.Join(args[2:], " ")
	}
	return fmt.Errorf("%q: put --image before the image: %s", args[1], line)
}

func (f *podFlags) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	f.addDockerFlags(flags)
	flags.StringVar(&f.image, "image", "", "the image, with a tag or a digest")
	flags.StringVar(&f.cpu, "cpu", "", "cores, as reservation and limit: 500m, 2")
	flags.StringVar(&f.memory, "memory", "", "memory, as reservation and limit: 64Mi")
	flags.StringVar(&f.restart, "restart", "", "when to restart the container: always, on-failure, on-interruption or never")
	flags.StringVarP(&f.note, "message", "m", "", "a note for the history")
	flags.StringArrayVar(&f.ports, "port", nil, "a port that the container listens on, `NAME=PORT`; may be repeated")
	flags.StringArrayVarP(&f.env, "env", "e", nil, "an environment variable, `NAME=VALUE`; may be repeated")
	flags.StringArrayVar(&f.require, "require", nil, "a label that the machine must have, `NAME=VALUE`; may be repeated")
}

// fields returns the spec that the flags describe. It checks the values by the kind's table.
func (f *podFlags) fields(args []string) (api.Fields, error) {
	if f.image == "" {
		return nil, errors.New("name the image: peer run NAME --image IMAGE")
	}
	app := api.Join("spec", "containers", appContainer)
	fields := api.Fields{app + ".image": api.Str(f.image)}
	for path, v := range map[string]string{
		app + ".resources.cpu": f.cpu, app + ".resources.memory": f.memory, "spec.restart": f.restart,
	} {
		if v != "" {
			fields[path] = api.Str(v)
		}
	}
	if len(args) > 0 {
		fields[app+".args"] = api.List(args...)
	}
	err := errors.Join(
		pairs(fields, "--env", app+".env", f.env, api.Str),
		pairs(fields, "--require", "spec.require", f.require, api.Str),
		pairs(fields, "--port", app+".ports", f.ports, func(v string) string { return v }),
		publish(fields, app, f.publish),
	)
	if err != nil {
		return nil, err
	}
	fields, problems := kinds.Catalog().Normalize("Pod", fields)
	if len(problems) > 0 {
		return nil, &api.Error{Code: api.SpecInvalid, Message: "the pod's spec is invalid; nothing was changed", Problems: problems}
	}
	return fields, nil
}

// pairs adds NAME=VALUE pairs to fields, below a path.
func pairs(fields api.Fields, flag, path string, list []string, value func(string) string) error {
	for _, pair := range list {
		name, v, ok := strings.Cut(pair, "=")
		if !ok || name == "" {
			return fmt.Errorf("%s %s: write it as NAME=VALUE", flag, pair)
		}
		fields[api.Child(path, name)] = value(v)
	}
	return nil
}
