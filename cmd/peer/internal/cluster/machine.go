package cluster

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/terminal"
	machinekind "starling.dev/starling/kinds/machine"
)

// MachineCommand returns `peer machine`.
func MachineCommand(c *command.Parts) *cobra.Command {
	cmd := command.Group(&cobra.Command{Use: "machine", Short: "Manage the cluster's machines"})
	cmd.AddCommand(MachineListCommand(c), machineAddCommand(c), MachineDrainCommand(c), machineBalanceCommand(c), MachineResumeCommand(c),
		machineLabelCommand(c), machineTunnelCommand(c), machineRemoveCommand(c), machineResetCommand(c))
	cmd.AddCommand(machineRTTCommand(c), machineDemoteCommand(c))
	return cmd
}

// MachineListCommand returns `peer machine ls`.
func MachineListCommand(c *command.Parts) *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use: "ls", Short: "List the machines; this one is marked *",
		Aliases: []string{"list"},
		Example: "  peer machine ls -o wide",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := terminal.OneOf("-o", output, "", "wide", "json", "yaml"); err != nil {
				return err
			}
			got, err := c.Conn.Peer().Machines(cmd.Context(), &apiv1.MachinesRequest{})
			if err != nil {
				return err
			}
			return c.Term.Show(got, strings.TrimPrefix(output, "wide"), c.Term.Style().Machines(got, output == "wide"))
		},
	}
	cmd.Flags().StringVarP(&output, "output", "o", "", "json, yaml or wide")
	return cmd
}

const drainHelp = "Move the pods and volumes away, and accept no new ones.\n\n" +
	"A deployment's pods move in turn, which takes room for the surge. Those with volumes, onLoss: failover or surge: 0 are\n" +
	"down while they move. Pods of a perMachine deployment end at once.\n\n" +
	"An address from a pool moves at once, which resets its connections. Volumes that fit nowhere stay with their pods, and\n" +
	"`peer why machine/NAME` says so."

// MachineDrainCommand returns `peer machine drain`.
func MachineDrainCommand(c *command.Parts) *cobra.Command {
	var evict, ignoreDNS bool
	cmd := machineEdit(c, "drain", "Move the pods and volumes away, and accept no new ones", func(e *apiv1.Edit) {
		e.Fields = DrainFields(evict)
		if !evict {
			e.Unset = []string{machinekind.FieldEvict} // an earlier drain may have left it
		}
		if ignoreDNS {
			e.Fields[machinekind.FieldIgnoreDNS] = "true"
		} else {
			e.Unset = append(e.Unset, machinekind.FieldIgnoreDNS)
		}
	})
	cmd.Long = drainHelp
	cmd.Flags().BoolVar(&evict, "evict", false, "also move the pods that keep data in the machine's directories, without that data")
	cmd.Flags().BoolVar(&ignoreDNS, "ignore-dns", false, "don't wait until the machine has left the DNS records of sites and their caches")
	return cmd
}

// DrainFields returns the fields that drain a machine.
func DrainFields(evict bool) api.Fields {
	f := api.Fields{command.TargetField: api.Str(api.TargetDrained)}
	if evict {
		f[machinekind.FieldEvict] = "true"
	}
	return f
}

// MachineResumeCommand removes the target that drain has set, which leaves the default: ready.
func MachineResumeCommand(c *command.Parts) *cobra.Command {
	return machineEdit(c, "resume", "Accept pods again", func(e *apiv1.Edit) {
		e.Unset = []string{command.TargetField, machinekind.FieldEvict, machinekind.FieldIgnoreDNS}
	})
}

func machineEdit(c *command.Parts, verb, short string, set func(*apiv1.Edit)) *cobra.Command {
	var plan bool
	cmd := &cobra.Command{
		Use: verb + " NAME", Short: short,
		Example:           "  peer machine " + verb + " m2",
		Args:              command.ExactArgs(1, "one machine"),
		ValidArgsFunction: c.Complete.Machine,
		RunE: func(cmd *cobra.Command, args []string) error {
			edit := MachinePatch(args[0])
			set(edit)
			if !plan {
				return c.Change(cmd.Context(), verb, edit)
			}
			got, err := c.Conn.Peer().Plan(cmd.Context(), &apiv1.ApplyRequest{Edits: []*apiv1.Edit{edit}, Author: c.Conn.Author()})
			if err != nil {
				return err
			}
			return c.Term.Show(got, "", c.Term.Style().Plan(got))
		},
	}
	cmd.Flags().BoolVar(&plan, "plan", false, "only show which pods and volumes would move, and the gaps in their service")
	return cmd
}

// MachinePatch returns an empty edit of an existing machine.
func MachinePatch(name string) *apiv1.Edit {
	name = strings.TrimPrefix(name, "machine/")
	return &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_PATCH, Key: &apiv1.Key{Kind: "Machine", Name: name}, MustExist: true}
}

func machineLabelCommand(c *command.Parts) *cobra.Command {
	return &cobra.Command{
		Use: "label NAME KEY=VALUE...", Short: "Set labels that pods can require; KEY- removes one",
		Example: "  peer machine label m2 disk=ssd rack-",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) < 2 {
				return fmt.Errorf("name a machine and its labels: %s", cmd.UseLine())
			}
			return nil
		},
		ValidArgsFunction: c.Complete.Machine,
		RunE: func(cmd *cobra.Command, args []string) error {
			edit := MachinePatch(args[0])
			if err := labelEdit(edit, args[1:]); err != nil {
				return err
			}
			return c.Change(cmd.Context(), "label", edit)
		},
	}
}

const tunnelHelp = `Create or remove a machine's WireGuard device. With auto, the --wireguard flag of the machine's peer decides.

It is on by default. A peer whose kernel lacks WireGuard runs its own, which costs more processor time and pauses while
the peer restarts. With off, the machine's pod traffic is not encrypted.`

func machineTunnelCommand(c *command.Parts) *cobra.Command {
	const field = "spec.wireguard"
	settings := map[string]func(*apiv1.Edit){
		"on":   func(e *apiv1.Edit) { e.Fields = api.Fields{field: "true"} },
		"off":  func(e *apiv1.Edit) { e.Fields = api.Fields{field: "false"} },
		"auto": func(e *apiv1.Edit) { e.Unset = []string{field} },
	}
	return &cobra.Command{
		Use: "wireguard NAME on|off|auto", Short: "Use WireGuard tunnels to other machines that use them",
		Long:    tunnelHelp,
		Example: "  peer machine wireguard m2 on",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) != 2 || settings[args[1]] == nil {
				return fmt.Errorf("name a machine, and on, off or auto: %s", cmd.UseLine())
			}
			return nil
		},
		ValidArgsFunction: c.Complete.Machine,
		RunE: func(cmd *cobra.Command, args []string) error {
			edit := MachinePatch(args[0])
			settings[args[1]](edit)
			return c.Change(cmd.Context(), "wireguard", edit)
		},
	}
}

func labelEdit(edit *apiv1.Edit, labels []string) error {
	edit.Fields = api.Fields{}
	for _, l := range labels {
		key, value, set := strings.Cut(l, "=")
		switch gone, unset := strings.CutSuffix(l, "-"); {
		case set && key != "":
			edit.Fields[api.Join("spec", "labels", key)] = api.Str(value)
		case unset && gone != "" && !set:
			edit.Unset = append(edit.Unset, api.Join("spec", "labels", gone))
		default:
			return fmt.Errorf("label %q: write KEY=VALUE, or KEY- to remove it", l)
		}
	}
	return nil
}

func machineResetCommand(c *command.Parts) *cobra.Command {
	return &cobra.Command{
		Use: "reset-quorum", Short: "Make this machine the only voter after the permanent loss of a majority",
		Long: "Up to seven machines, the voters, decide where pods with onLoss: failover may run, and which machines are silent.\n" +
			"They need a majority.\n" +
			"If a majority is permanently lost, make sure that the lost machines are off, and remove them (peer machine remove). This\n" +
			"command then makes this machine the only voter after a minute, and the others join it. It does nothing if a majority of\n" +
			"the voters still works, or as long as a voter is neither reachable nor removed.\n\n" +
			"The risk: if a removed machine is not off but cut off, a leased pod can run twice until it is.\n\n" +
			"A volume with sync may then need `peer volume recover`, since the voters kept the record of its disks. `peer status` shows that.",
		Example: "  peer machine remove m2\n  peer machine remove m3\n  peer machine reset-quorum",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			done, err := c.Conn.Peer().ResetQuorum(cmd.Context(), &apiv1.ResetQuorumRequest{})
			if err != nil {
				return err
			}
			c.Term.Print(done.GetView().GetMachine() +
				" becomes the only voter in a minute, unless a majority of the voters still works; the others then join it\n")
			return nil
		},
	}
}

func machineBalanceCommand(c *command.Parts) *cobra.Command {
	var plan bool
	cmd := &cobra.Command{
		Use: "balance", Short: "Spread the pods of each deployment, for example over a new machine", Example: "  peer machine balance --plan", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.Workloads().Balance(cmd.Context(), plan) },
	}
	cmd.Flags().BoolVar(&plan, "plan", false, "only show which pods would move")
	return cmd
}
