package workloads

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
)

// ScaleCommand sets the number of a deployment's pods. It is hidden because `peer edit` and `peer apply` set
// this field too. It exists because people know the word.
func ScaleCommand(c *command.Parts) *cobra.Command {
	replicas := ""
	cmd := &cobra.Command{
		Use: "scale OBJ N", Hidden: true, Short: "Set the number of a deployment's pods",
		Args: func(cmd *cobra.Command, args []string) error {
			given := len(args)
			if replicas != "" || given == 1 && strings.Contains(args[0], "=") {
				given++
			}
			if given != 2 {
				return fmt.Errorf("name a deployment and the number of pods: %s", cmd.UseLine())
			}
			return nil
		},
		ValidArgsFunction: c.Complete.RollArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			name, glued, _ := strings.Cut(args[0], "=") // the form of docker service scale
			if replicas = cmp.Or(replicas, glued); replicas == "" {
				replicas = args[1]
			}
			count, err := strconv.Atoi(replicas)
			if err != nil || count < 0 {
				return fmt.Errorf("%q is not a number of pods; write a whole number, as in peer scale web 3", replicas)
			}
			key, err := rollKey(cmd.Context(), c.Keys, name)
			if err != nil {
				return err
			}
			return c.Change(cmd.Context(), fmt.Sprintf("scale to %d", count), &apiv1.Edit{
				Kind: apiv1.EditKind_EDIT_KIND_PATCH, Key: key, Fields: api.Fields{"spec.replicas": api.Int(count)}, MustExist: true,
			})
		},
	}
	cmd.Flags().StringVar(&replicas, "replicas", "", "the number of pods")
	c.AddDryRunFlag(cmd)
	c.AddYesFlag(cmd)
	return cmd
}
