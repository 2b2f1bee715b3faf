package specs

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/cmd/peer/internal/volumes"
	"starling.dev/starling/internal/progress"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/kinds/volume"
)

const forkHelp = "Make a new project with the specs, images, configs, secrets and data of another, and wait until it runs.\n" +
	"Each volume is copied at its own instant, with the short pause of a snapshot, on the machine that has it.\n" +
	"The fork gets a copy of the source's quota and limits on machines. If the command is interrupted, the fork is whole or absent.\n\n" +
	"With --at, each volume gets its last state up to that time, from those that `peer volume history` lists. One without any is\n" +
	"empty. The specs and secrets are those of that time, too.\n\n" +
	"A fork is fenced: its pods reach only each other, and what --allow names. Its schedules, backups, updates, alerts and\n" +
	"published ports are off, and its sites have only the hosts of --host, with a password. That holds for all later deploys.\n" +
	"`peer explain namespace.lifecycle.fork` lists the details.\n\n" +
	"A job that runs once, such as a migration, runs only if the fork's data lacks its result. Images keep the source's digests\n" +
	"until the first deploy, which is therefore a change for each pod and job that names a tag. A build moves no tag.\n\n" +
	"For a fork that exists, the command changes the given settings and extends its time. Its specs and secrets stay, and so\n" +
	"does its data, unless --refresh is given. A change of --host or --public replaces its sites with copies of the source's.\n" +
	"`peer delete project/NAME --with-data` deletes a fork. Its data is erased ten minutes later.\n\n" +
	"It takes the role operator in both projects. --allow, --public and --lift take admin in the source."

// forkFlags holds the flags of `peer fork` that are no fields of the request.
type forkFlags struct {
	fromBackup, empty, public, noWait bool
	at                                string
	lifetime, sleep, timeout          time.Duration
}

// ForkCommand returns `peer fork`.
func ForkCommand(c *command.Parts) *cobra.Command {
	req, f := &apiv1.ForkRequest{}, forkFlags{sleep: 15 * time.Minute, timeout: defaultTimeout}
	cmd := &cobra.Command{
		Use: "fork SOURCE NAME | --lift NAME", Short: "Make a fenced copy of a project, with its data", Long: forkHelp,
		Example: "  peer fork shop shop-pr-42 --host pr-42.example.com --for 3d\n" +
			"  peer fork shop before --at 14:06\n  peer fork shop drill --from-backup\n" +
			"  peer fork shop staging --refresh --allow smtp.example.com:587",
		RunE: func(cmd *cobra.Command, args []string) error {
			req.Author = c.Conn.Author()
			if err := f.complete(cmd, c.Clock, args, req); err != nil {
				return err
			}
			return runFork(cmd.Context(), c, req, f)
		},
	}

	flags := cmd.Flags()
	flags.StringSliceVar(&req.Hosts, "host", nil, "the host of its site; with several sites, SOURCE-HOST=HOST for each; or none")
	flags.BoolVar(&f.public, "public", false, "let visitors in without a password")
	flags.StringSliceVar(&req.Allow, "allow", nil, "also let its pods reach a host, an address, a range or project/NAME, "+
		"with an optional :PORT; none closes the fence again")
	flags.Var(command.Duration{To: &f.lifetime}, "for", "delete it with its data this long after its last deploy; 0s means never")
	flags.Var(command.Duration{To: &f.sleep}, "sleep", "stop its apps with ports after this long without a connection; 0s keeps them awake")
	flags.BoolVar(&f.fromBackup, "from-backup", false, "restore the volumes' backups instead; volumes without any are empty")
	flags.StringVar(&f.at, "at", "", "take the data, specs and secrets of this `TIME`, as in 14:06, \"yesterday 14:06\" or 20m")
	flags.BoolVar(&f.empty, "empty", false, "copy no data")
	flags.BoolVar(&req.Refresh, "refresh", false, "replace the data of a fork that exists")
	flags.BoolVar(&req.Lift, "lift", false, "make a fork an ordinary project, which has no fence and never expires")
	flags.BoolVar(&f.noWait, "no-wait", false, "return once the data is copied")
	flags.Var(command.Duration{To: &f.timeout}, "timeout", "how long to wait for its workloads, after the copy")
	c.AddDryRunFlag(cmd)
	cmd.MarkFlagsMutuallyExclusive("from-backup", "empty")
	cmd.MarkFlagsMutuallyExclusive("at", "empty")
	for _, other := range []string{"host", "public", "allow", "for", "sleep", "from-backup", "at", "empty", "refresh"} {
		cmd.MarkFlagsMutuallyExclusive("lift", other)
	}
	return cmd
}

// complete adds the arguments and the flags to a request.
func (f forkFlags) complete(cmd *cobra.Command, clock terminal.Clock, args []string, req *apiv1.ForkRequest) error {
	project := func(arg string) string { return strings.TrimPrefix(arg, "project/") }
	switch {
	case req.GetLift() && len(args) == 1:
		req.Name = project(args[0])
	case !req.GetLift() && len(args) == 2:
		req.Source, req.Name = project(args[0]), project(args[1])
	default:
		return errors.New("name the source and the fork, as in `peer fork shop shop-copy`; with --lift, only the fork")
	}

	if f.fromBackup {
		req.Data = apiv1.ForkData_FORK_DATA_BACKUPS
	} else if f.empty {
		req.Data = apiv1.ForkData_FORK_DATA_EMPTY
	}
	if cmd.Flags().Changed("at") {
		at, err := clock.At(f.at)
		if err != nil {
			return err
		}
		req.BeforeMs, req.BackupsBeforeMs = at.Last.UnixMilli()+1, at.LastForBackups.UnixMilli()+1
	}
	if cmd.Flags().Changed("public") {
		req.Public = &f.public
	}
	if cmd.Flags().Changed("for") {
		req.LifetimeMs = new(f.lifetime.Milliseconds())
	}
	if cmd.Flags().Changed("sleep") {
		req.SleepMs = new(f.sleep.Milliseconds())
	}
	return command.Duration{To: &f.timeout}.AtMost("--timeout", 0)
}

// runFork prints the plan of a request, carries it out, and waits for the fork.
func runFork(ctx context.Context, c *command.Parts, req *apiv1.ForkRequest, f forkFlags) error {
	req.PlanOnly = true
	plan, err := c.Conn.Peer().Fork(ctx, req)
	if err != nil {
		return err
	}
	c.Term.Print(forkPlan(req, plan))
	if c.DryRun() {
		c.Term.Say(command.DryRunNote)
		return nil
	}

	req.PlanOnly = false
	copying, copied := context.WithCancel(ctx)
	go showCopying(copying, c, req.GetName(), plan.GetVolumes())
	done, err := c.Conn.Peer().Fork(ctx, req)
	copied()
	if err != nil {
		return err
	}
	c.Term.Print(otherCopies(plan, done))
	c.Term.Warn(done.GetApplied().GetWarnings())
	if req.GetLift() {
		c.Term.Say("%s is an ordinary project. Give it files with hosts and ports of its own, and deploy them with --prune; until then, "+
			"it has no schedules or backups, and its sites keep their password.", req.GetName())
		return nil
	}

	sayLogin(c, req.GetName(), done)
	if f.noWait {
		return nil
	}
	return awaitFork(ctx, c, req, f.timeout)
}

// showCopying shows the progress of the copies for a fork, until the context ends.
func showCopying(ctx context.Context, c *command.Parts, name string, copies []*apiv1.VolumeSnapshot) {
	var total int64
	for _, v := range copies {
		total += v.GetUsed()
	}

	count := progress.Counter(ctx, "copying the data")
	for total > 0 && syncs.After(ctx, time.Second) {
		got, _ := c.Conn.Peer().Volumes(ctx, &apiv1.VolumesRequest{CountIn: []string{name}}) // the fork reports errors
		var done int64
		for _, d := range got.GetData() {
			if d.GetKey().GetNamespace() == name && d.GetGeneration() == 0 {
				done += d.GetUsed()
			}
		}
		if ctx.Err() == nil {
			count(min(done, total), total)
		}
	}
}

func sayLogin(c *command.Parts, name string, done *apiv1.ForkResponse) {
	switch settings, _ := fork.Read(name, done.GetSettings()); {
	case settings.Public || len(settings.Hosts) == 0:
	case done.GetPassword() != "" && terminal.IsTerminal(c.Term.RawErrs):
		c.Term.Say("its sites ask for the user %s and the password %s", fork.LoginUser, done.GetPassword())
	default:
		c.Term.Say("its sites ask for the user %s; `peer secret reveal %s/%s %[1]s` prints the password", fork.LoginUser, name, fork.LoginSecret)
	}
}

// awaitFork waits until the volumes of a fork have their data, and its workloads run.
func awaitFork(ctx context.Context, c *command.Parts, req *apiv1.ForkRequest, timeout time.Duration) error {
	objects, err := c.Keys.ObjectsIn(ctx, req.GetName(), "spec", "lifecycle")
	if err != nil {
		return err
	}

	var edits []*apiv1.Edit
	for _, o := range objects {
		if client.ParentID(o) != "" || o.GetDeleting() || pod.IsOneOff(o.GetFields()) {
			continue
		}
		edits = append(edits, &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_APPLY, Key: o.GetKey(), Fields: o.GetFields()})

		if req.GetRefresh() && volume.Is(client.KeyOf(o.GetKey())) && api.Fields(o.GetFields()).Has(volume.FieldRestore) {
			v := volumes.Volume{Peer: c.Conn.Peer(), Key: o.GetKey(), Print: c.Term.Print, Say: c.Term.Say}
			if err := v.AwaitRestore(ctx); err != nil {
				return err
			}
		}
	}

	follow, err := (&waiting{on: true, timeout: timeout}).begin(ctx, c, edits)
	if err == nil {
		err = follow(&apiv1.ApplyResponse{})
	}
	if err != nil {
		c.Term.Say("the fork stays; see `peer why %s`, or delete it with `peer delete project/%[1]s --with-data`",
			req.GetName())
		return err
	}
	printURLs(ctx, c, edits)
	return nil
}
