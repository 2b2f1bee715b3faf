package labs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/exit"
	"starling.dev/starling/sim/lab"
)

// labFlags holds the flags that select a lab or describe a new one.
type labFlags struct {
	name        string
	nodes       int
	members     int
	cpu, memory []string
	network     string
	wireguard   bool
	disk        int64
	places      string
	delay       time.Duration
}

func (f *labFlags) open(c *cobra.Command) (*lab.Lab, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find the peer's own program: %w", err)
	}
	if err := f.followLabFlag(c); err != nil {
		return nil, err
	}
	return lab.Open(lab.Config{
		Name: f.name, Nodes: f.nodes, CPU: f.cpu, Memory: f.memory, Network: f.network, WireGuard: f.wireguard, Program: self,
		Disk: f.disk, Members: f.members, Places: f.places, Delay: f.delay,
		Progress: func(format string, args ...any) { fmt.Fprintf(c.ErrOrStderr(), format+"\n", args...) },
	})
}

// LabCommand groups the commands for a cluster on this computer.
func LabCommand() *cobra.Command {
	f := &labFlags{}
	c := command.Group(&cobra.Command{Use: "lab", Short: "Run a test cluster on this computer"})
	c.PersistentFlags().StringVar(&f.name, "name", client.DefaultLab, "name of the lab")
	c.AddCommand(f.up(), f.down(), f.status(), f.exec(), f.kill(), f.breakDisk(), f.start(), f.partition(), f.heal(), f.loss(), f.log())
	c.AddCommand(f.forget(), f.renumber(), f.runDelay())
	return c
}

const upHelp = `Start a lab; an existing one starts with its previous state.

In --places, a rented machine has a public address, and one in a cloud a private address that a public one maps to.
Those of a home share a masquerading router. The first place can't be a home. Such a lab has up to 63 machines, and
uses WireGuard.`

// followLabFlag takes the lab's name from the global flag, if that is written as --lab NAME/N.
func (f *labFlags) followLabFlag(c *cobra.Command) error {
	name, _, named := strings.Cut(c.Flag("lab").Value.String(), "/")
	if !named {
		return nil
	}
	if c.Flags().Changed("name") && name != f.name {
		return fmt.Errorf("--lab and --name name two labs, %s and %s; give one of them", name, f.name)
	}
	f.name = name
	return nil
}

func (f *labFlags) up() *cobra.Command {
	c := &cobra.Command{
		Use: "up", Short: "Start a lab; an existing one starts with its previous state", Long: upHelp, Args: f.placesArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			l, err := f.open(c)
			if err != nil {
				return err
			}
			if err := l.Up(c.Context()); err != nil {
				return err
			}
			first := "1"
			if f.name != client.DefaultLab {
				first = f.name + "/1"
			}
			fmt.Fprintf(c.OutOrStdout(), "Lab %s runs with %d machines. Try: peer --lab %s machine ls\n", f.name, l.Nodes(), first)
			return nil
		},
	}
	c.Flags().IntVar(&f.nodes, "nodes", 3, "how many machines")
	c.Flags().IntVar(&f.members, "members", 0, "how many of the machines, counted from the last, are members and not managers")
	c.Flags().StringVar(&f.network, "network", "", "the source of pod addresses: routed, lan or cloud (default routed)")
	c.Flags().StringSliceVar(&f.cpu, "cpu", nil, "cores of each machine, in order; the last value applies to the rest")
	c.Flags().StringSliceVar(&f.memory, "memory", nil, "memory of each machine, in order; the last value applies to the rest")
	c.Flags().BoolVar(&f.wireguard, "wireguard", false, "use WireGuard between the machines")
	c.Flags().Func("disk", "give each machine a file system of this `SIZE`, on which a kill loses unsynced data", func(s string) (err error) {
		f.disk, err = api.ParseBytes(s)
		return err
	})
	f.addPlaces(c)
	return c
}

func (f *labFlags) down() *cobra.Command {
	return &cobra.Command{
		Use: "down", Short: "Remove the lab and everything in it", Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			l, err := f.open(c)
			if err != nil {
				return err
			}
			return l.Down(c.Context())
		},
	}
}

// simple returns a command that needs only an existing lab and its arguments.
func (f *labFlags) simple(use, short string, args cobra.PositionalArgs, do func(context.Context, *lab.Lab, []string) error) *cobra.Command {
	return &cobra.Command{
		Use: use, Short: short, Args: args,
		RunE: func(c *cobra.Command, args []string) error {
			l, err := f.open(c)
			if err != nil {
				return err
			}
			if !l.Exists() {
				return f.missing()
			}
			return do(c.Context(), l, args)
		},
	}
}

// onMachine is like simple, for a command whose first argument is the number of a machine.
func (f *labFlags) onMachine(use, short string, args cobra.PositionalArgs, do func(ctx context.Context, l *lab.Lab, n int, rest []string) error) *cobra.Command {
	return f.simple(use, short, args, func(ctx context.Context, l *lab.Lab, args []string) error {
		n, err := machineNumber(args[0])
		if err != nil {
			return err
		}
		if err := l.Check(n); err != nil {
			return err
		}
		return do(ctx, l, n, args[1:])
	})
}

func (f *labFlags) missing() error {
	name := ""
	if f.name != client.DefaultLab {
		name = " --name " + f.name
	}
	return fmt.Errorf("lab %s does not exist; create it with `peer lab up --nodes 3%s`", f.name, name)
}

func (f *labFlags) kill() *cobra.Command {
	var peerOnly bool
	c := f.onMachine("kill N", "Simulate a power cut of machine N", cobra.ExactArgs(1), func(ctx context.Context, l *lab.Lab, n int, _ []string) error {
		if peerOnly {
			return l.KillPeer(n)
		}
		return l.Kill(ctx, n)
	})
	c.Flags().BoolVar(&peerOnly, "peer", false, "kill only the peer (SIGKILL); its pods keep running")
	return c
}

func (f *labFlags) breakDisk() *cobra.Command {
	const short = "Make the disk of machine N fail, in a lab started with --disk; kill and start repair it"
	return f.onMachine("break N disk", short, cobra.ExactArgs(2), func(_ context.Context, l *lab.Lab, n int, part []string) error {
		if part[0] != "disk" {
			return fmt.Errorf("%q can't be broken; write `peer lab break %d disk`", part[0], n)
		}
		return l.Break(n)
	})
}

func (f *labFlags) start() *cobra.Command {
	return f.onMachine("start N", "Boot machine N again", cobra.ExactArgs(1), func(ctx context.Context, l *lab.Lab, n int, _ []string) error {
		return l.Start(ctx, n)
	})
}

func (f *labFlags) partition() *cobra.Command {
	return f.simple("partition GROUPS", "Split the machines into groups that can't reach each other, as in 1,2/3", cobra.ExactArgs(1), func(_ context.Context, l *lab.Lab, args []string) error {
		var groups [][]int
		rest := map[int]bool{}
		for n := range l.Nodes() {
			rest[n+1] = true
		}
		for g := range strings.SplitSeq(args[0], "/") {
			var group []int
			for s := range strings.SplitSeq(g, ",") {
				n, err := machineNumber(s)
				if err != nil {
					return err
				}
				group = append(group, n)
				delete(rest, n)
			}
			groups = append(groups, group)
		}
		if err := l.Partition(groups); err != nil || len(rest) == 0 {
			return err
		}
		_, err := fmt.Fprintf(os.Stderr, "the other machines form one more group: %s\n", numbers(rest))
		return err
	})
}

func numbers(set map[int]bool) string {
	var words []string
	for _, n := range slices.Sorted(maps.Keys(set)) {
		words = append(words, strconv.Itoa(n))
	}
	return strings.Join(words, ",")
}

func (f *labFlags) heal() *cobra.Command {
	return f.simple("heal", "End all partitions", cobra.NoArgs, func(_ context.Context, l *lab.Lab, _ []string) error { return l.Heal() })
}

func (f *labFlags) loss() *cobra.Command {
	return f.simple("loss PERCENT", "Make every machine drop packets, as in 5%; 0 ends it", cobra.ExactArgs(1), func(_ context.Context, l *lab.Lab, args []string) error {
		percent, err := strconv.ParseFloat(strings.TrimSuffix(args[0], "%"), 64)
		if err != nil || percent < 0 || percent > 100 {
			return fmt.Errorf("loss %q: write a percentage between 0 and 100", args[0])
		}
		return l.Loss(percent)
	})
}

func (f *labFlags) log() *cobra.Command {
	return f.onMachine("log N", "Print the log of machine N's peer", cobra.ExactArgs(1), func(_ context.Context, l *lab.Lab, n int, _ []string) error {
		raw, err := os.ReadFile(l.Log(n))
		if err != nil {
			return err
		}
		_, err = os.Stdout.Write(raw)
		return err
	})
}

func (f *labFlags) status() (c *cobra.Command) {
	return f.simple("status", "Show which machines of the lab are running", cobra.NoArgs, func(ctx context.Context, l *lab.Lab, _ []string) error {
		w := tabwriter.NewWriter(c.OutOrStdout(), 0, 8, 2, ' ', 0)
		heading := "MACHINE\tPID\tADDRESS\tPODS\tSEES"
		if l.Place(1) != "" {
			heading += "\tPLACE\tPUBLIC"
		}
		fmt.Fprintln(w, heading)
		for n := 1; n <= l.Nodes(); n++ {
			fmt.Fprintln(w, labLine(ctx, l, n)+placeColumns(l, n))
		}
		return w.Flush()
	})
}

func labLine(ctx context.Context, l *lab.Lab, n int) string {
	pid := l.PID(n)
	if pid == 0 {
		return fmt.Sprintf("%s\t-\t%s\t-\tdown", lab.Name(n), l.Address(n))
	}
	got, err := l.Client(n).Machines(ctx, &apiv1.MachinesRequest{})
	if err != nil {
		return fmt.Sprintf("%s\t%d\t%s\t-\t%v", lab.Name(n), pid, l.Address(n), err)
	}
	alive := 0
	for _, m := range got.GetMachines() {
		if m.GetAlive() {
			alive++
		}
	}
	return fmt.Sprintf("%s\t%d\t%s\t%d\t%d of %d machines", lab.Name(n), pid, l.Address(n), got.Self().GetPods(), alive, len(got.GetMachines()))
}

func (f *labFlags) exec() *cobra.Command {
	return f.onMachine("exec N -- COMMAND", "Run a command in the network namespace of machine N", cobra.MinimumNArgs(2), func(ctx context.Context, l *lab.Lab, n int, args []string) error {
		cmd := exec.CommandContext(ctx, args[0], args[1:]...)
		cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
		// peer commands that run there use the machine's peer.
		cmd.Env = append(os.Environ(), client.SocketEnv+"="+l.Socket(n), fmt.Sprintf("%s=%s/%d", command.LabEnv, f.name, n))
		cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
		signal.Ignore(os.Interrupt) // only the command handles interrupts
		if err := l.Within(n, cmd.Start); err != nil {
			return err
		}
		err := cmd.Wait()
		var ended *exec.ExitError
		if errors.As(err, &ended) {
			return &exit.Status{Code: ended.ExitCode()}
		}
		return err
	})
}

func machineNumber(s string) (int, error) {
	n, err := strconv.Atoi(strings.TrimPrefix(s, "m"))
	if err != nil || n < 1 {
		return 0, fmt.Errorf("%q is not a machine of the lab; machines are numbered from 1", s)
	}
	return n, nil
}
