package data

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/volumes"
)

const volumeHelp = "Volumes are declared in specs; see `peer explain volume`. `peer get volumes` lists them.\n" +
	"Write a volume of another namespace as NAMESPACE/VOLUME, or use -n.\n" +
	"backup, backups, history and verify also take the name of a running app with one volume."

const moveHelp = `Move a volume with its pods, which stop only for the last changes.

Owners, modes, ACLs, capabilities, and the attributes user.* and trusted.* are kept. The old machine frees the space
once the volume's history there has expired, or after ten minutes if it has none or the disk needs the room. A volume
can't move with more than one file per 2Ki of a machine's memory, or from a member while it holds more than its size.`

const convertShort = "Give a volume in a plain directory a history, and the size in its spec"

const convertHelp = convertShort + `.

It copies the data on its machine, which needs room for that. The pods stop only for the last changes. If the command
is interrupted, they go on with the directory. A move converts a volume too.`

const cancelHelp = `Cancel a move, or a rollback with data. After a cancelled rollback, the old specs run with the newer data.`

const historyShort = "List the earlier states: snapshots, backups, copies, and data that was set aside"

const historyHelp = historyShort + `.

Times are in this computer's zone. The own size of a timed snapshot is the part that the next one does not share.
restore --at takes each time and each ID of the list.`

const recoverShort = `Continue from data that ls shows, or from "empty", and set the current data aside`

const recoverHelp = recoverShort + `.

For a volume with sync, you can also choose its sync copy or its home. Choose the home after a reset of the quorum, or
if it waits for a copy whose machine is lost. Nothing proves then that the data has all acknowledged writes.`

const acceptShort = "Go on without the writes that a failover may have lost, and end the warning"

const acceptHelp = acceptShort + `.

It deletes nothing, and works without the old machine. The data that has those writes stays there until you discard it.`

// listCommand returns `peer volume ls`.
func listCommand(c *command.Parts) *cobra.Command {
	var output string
	var deleted, count bool
	list := &cobra.Command{
		Use: "ls", Aliases: []string{"list"},
		Short: "List the data on all machines: homes, copies, snapshots, and data that was set aside",
		Long: "List the data on all machines: homes, copies, snapshots, and data that was set aside.\n\n" +
			"The usage of a volume without a size comes from counting its files. For many files, the list shows an earlier count, " +
			"and its age.",
		Example: "  peer volume ls", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			req := &apiv1.VolumesRequest{}
			if count {
				req.CountIn = []string{cmp.Or(c.Keys.Namespace(), "*")}
			}
			got, err := c.Conn.Peer().Volumes(cmd.Context(), req)
			if err != nil {
				return err
			}
			got.Data = slices.DeleteFunc(got.Data, command.Outside[*apiv1.VolumeData](c.Keys.Namespace()))
			got.Data = slices.DeleteFunc(got.Data, func(d *apiv1.VolumeData) bool { return deleted && d.GetRole() != "deleted" })
			if len(got.GetView().GetUnreachable()) > 0 {
				defer c.Term.Say("The data on unreachable machines is not listed; `peer get volumes` shows every home.")
			}
			return c.Term.Show(got, output, cmp.Or(c.Term.Style().Volumes(got.GetData()), "No reachable machine has such data.\n"))
		},
	}
	list.Flags().BoolVar(&deleted, "deleted", false, "only the data of deleted volumes, which a rollback brings back")
	list.Flags().BoolVar(&count, "count", false, "count the files of all volumes without a size now, however long that takes")
	c.Term.TableFlag(list, &output)
	return list
}

// VolumeCommand returns `peer volume`.
func VolumeCommand(c *command.Parts) *cobra.Command {
	cmd := command.Group(&cobra.Command{
		Use: "volume", Short: "Move, back up and restore the data of pods", Long: volumeHelp,
	})
	var at, as string
	var plan bool
	cmd.AddCommand(listCommand(c))
	cmd.AddCommand(removeCommand(c, "Volume", "Delete a volume; its data is kept for another 24 hours", "  peer volume rm db-0-data"))
	add := func(use, short, example string, do volumeAction) *cobra.Command {
		sub := &cobra.Command{Use: use, Short: short, Example: "  peer volume " + example, RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != strings.Count(use, " ") {
				return fmt.Errorf("write %s, as in `peer volume %s`", cmd.UseLine(), example)
			}
			key, err := c.Keys.OfKind(cmd.Context(), "Volume", args[0])
			if err != nil {
				return err
			}
			volume := volumes.Volume{Peer: c.Conn.Peer(), Key: key, Author: c.Conn.Author(), Print: c.Term.Print, Say: c.Term.Say}
			volume.Style, volume.Clock = c.Term.Style(), c.Clock
			err = do(volume, cmd.Context(), args[len(args)-1])
			if !client.Is(err, api.NotFound) {
				return err
			}
			if volume.Key, err = volumeOfApp(cmd, c, key, err); err != nil {
				return err
			}
			return do(volume, cmd.Context(), args[len(args)-1])
		}}
		cmd.AddCommand(sub)
		return sub
	}
	only := func(do func(volumes.Volume, context.Context) error) volumeAction {
		return func(v volumes.Volume, ctx context.Context, _ string) error { return do(v, ctx) }
	}
	move := add("move VOLUME MACHINE", "Move a volume with its pods, which stop only for the last changes", "move db-0-data m2",
		func(v volumes.Volume, ctx context.Context, machine string) error { return v.Move(ctx, machine, plan) })
	move.Long = moveHelp
	move.Flags().BoolVar(&plan, "plan", false, "only show what would move")
	add("convert VOLUME", convertShort, "convert db-0-data", only(volumes.Volume.Convert)).Long = convertHelp
	add("cancel VOLUME", "Cancel a move, or a rollback with data", "cancel db-0-data", only(volumes.Volume.Cancel)).Long = cancelHelp
	add("backup VOLUME", "Make a backup now", "backup db-0-data", only(volumes.Volume.Backup))
	add("backups VOLUME", "List the backups", "backups db-0-data", only(volumes.Volume.ListBackups))
	add("verify VOLUME", "Read and check all backups", "verify db-0-data", only(volumes.Volume.Verify))
	add("history VOLUME", historyShort, "history db-0-data", only(volumes.Volume.History)).Long = historyHelp
	restore := add("restore VOLUME", "Go back to a time or to a backup, and set the current data aside", "restore db-0-data --at 14:06",
		func(v volumes.Volume, ctx context.Context, _ string) error { return v.Restore(ctx, at, as) })
	restore.Flags().StringVar(&at, "at", "", "the last state up to this `TIME`, as in 14:06, \"yesterday 14:06\" or 20m, "+
		"or the one with this ID (default: the last backup)")
	restore.Flags().StringVar(&as, "as", "", "restore into a new volume of this `NAME` instead")
	recovery := add("recover VOLUME DATA", recoverShort, "recover db-0-data m2/1",
		func(v volumes.Volume, ctx context.Context, data string) error {
			if as != "" {
				return v.RecoverAs(ctx, data, as)
			}
			return v.Recover(ctx, data)
		})
	recovery.Long = recoverHelp
	recovery.Flags().StringVar(&as, "as", "", "copy the data into a new volume of this `NAME` instead")
	add("accept VOLUME", acceptShort, "accept db-0-data", only(volumes.Volume.Accept)).Long = acceptHelp
	withRevoke(c, add)
	cmd.AddCommand(discardCommand(c))
	return cmd
}
