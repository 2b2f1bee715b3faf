package workloads

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/kinds/site"
)

const maintenanceHelp = `Switch a site, or all sites of a project, to maintenance. Visitors then get 503 with Retry-After, and the site's
errorPage if it has one. The pods keep running, certificates are still renewed, and the site raises no alarm.
A project's internal sites keep serving.

The switch is not in the files, so apply, deploy and rollback leave it alone. Each "on" replaces the earlier --admit
and --retry-after. Behind a proxy, --admit needs the site's trustedProxies.

For the maintenance of a machine, see "peer machine drain".`

// MaintenanceCommand returns `peer maintenance`.
func MaintenanceCommand(c *command.Parts) *cobra.Command {
	var admit []string
	var retryAfter time.Duration
	cmd := &cobra.Command{
		Use: "maintenance SITE|PROJECT on|off", Short: "Show visitors a maintenance page, or end that",
		Long:              maintenanceHelp,
		Example:           "  peer maintenance shop on --admit 203.0.113.7 --retry-after 30m\n  peer maintenance site/shop/admin off",
		Args:              maintenanceArgs,
		ValidArgsFunction: c.Complete.MaintenanceArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			fields := api.Fields{}
			if args[1] == "on" {
				fields[site.FieldMaintenance] = api.Bool(true)
			}
			if cmd.Flags().Changed("admit") {
				fields[site.FieldAdmit] = api.List(admit...)
			}
			if cmd.Flags().Changed("retry-after") {
				fields[site.FieldRetryAfter] = api.Duration(retryAfter)
			}
			return switchMaintenance(cmd.Context(), c, args[0], fields)
		},
	}
	cmd.Flags().StringSliceVar(&admit, "admit", nil, "let visitors from this `ADDRESS` or range reach the pods (may be repeated)")
	cmd.Flags().DurationVar(&retryAfter, "retry-after", 0, "ask visitors to come back after this `DURATION` (default 5m)")
	c.AddDryRunFlag(cmd)
	return cmd
}

func maintenanceArgs(cmd *cobra.Command, args []string) error {
	switch {
	case len(args) != 2 || (args[1] != "on" && args[1] != "off"):
		return fmt.Errorf("name a site or a project, and on or off: %s", cmd.UseLine())
	case args[1] == "off" && (cmd.Flags().Changed("admit") || cmd.Flags().Changed("retry-after")):
		return errors.New("--admit and --retry-after go with on; off admits every visitor")
	}
	return nil
}

// switchMaintenance gives the named sites these fields of the switch and no others, in one change set.
func switchMaintenance(ctx context.Context, c *command.Parts, name string, fields api.Fields) error {
	keys, err := sitesNamed(ctx, c, name)
	if err != nil {
		return err
	}

	var edits []*apiv1.Edit
	unset := slices.DeleteFunc([]string{site.FieldMaintenance, site.FieldAdmit, site.FieldRetryAfter}, fields.Has)
	for _, key := range keys {
		edits = append(edits, &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_PATCH, Key: key, MustExist: true, Fields: fields, Unset: unset})
	}
	if len(fields) == 0 {
		return c.Change(ctx, "end the maintenance", edits...)
	}

	err = c.Change(ctx, "begin maintenance", edits...)
	if err == nil && !c.DryRun() {
		if len(keys) == 1 {
			name = client.KeyOf(keys[0]).String()
		}
		c.Term.Say("Visitors get 503 until `peer maintenance %s off`.", name)
	}
	return err
}

// sitesNamed returns the sites for visitors of the project with a name, or else the site with that name.
func sitesNamed(ctx context.Context, c *command.Parts, name string) ([]*apiv1.Key, error) {
	project, err := c.Keys.ProjectToChange(ctx, []string{name})
	if err != nil {
		return nil, err
	}
	if project == "" {
		key, err := siteNamed(ctx, c, name)
		return []*apiv1.Key{key}, err
	}

	sites, err := c.Conn.Peer().Get(ctx, &apiv1.GetRequest{Kind: "Site", Namespace: project})
	if err != nil {
		return nil, err
	}

	var keys []*apiv1.Key
	for _, o := range sites.GetObjects() {
		if !o.GetDeleting() && !site.IsInternal(o.GetFields()) {
			keys = append(keys, o.GetKey())
		}
	}
	if len(keys) == 0 {
		return nil, fmt.Errorf("the project %s has no site for visitors; `peer stop %[1]s` stops its apps", project)
	}
	return keys, nil
}

// siteNamed returns the site with a name. If there is none, its error lists the sites that exist.
func siteNamed(ctx context.Context, c *command.Parts, name string) (*apiv1.Key, error) {
	key, err := c.Keys.OfKind(ctx, "Site", name)
	if err == nil {
		_, err = c.Conn.GetOne(ctx, key)
		if !client.Is(err, api.NotFound) {
			return key, nil // the change reports any other error
		}
		err = api.Errorf(api.NotFound, "%s is neither a site nor a project", name)
	}

	sites, failed := c.Conn.Peer().Get(ctx, &apiv1.GetRequest{Kind: "Site"})
	if failed != nil {
		return nil, err
	}
	return nil, api.Errorf(api.NotFound, "%v; %s", err, listSites(sites.GetObjects(), name))
}

// maxListedSites limits the sites that an error names.
const maxListedSites = 10

// listSites names sites and their hosts. Those whose project or host is a part of the typed name come first.
func listSites(sites []*apiv1.Object, typed string) string {
	var related, others []string
	parts := strings.Split(typed, "/")
	for _, o := range sites {
		line, hosts := command.FullName(client.KeyOf(o.GetKey())), api.Fields(o.GetFields()).Strings("spec.hosts")
		if len(hosts) > 0 {
			line += " (" + strings.Join(hosts, ", ") + ")"
		}

		names := append([]string{o.GetKey().GetNamespace()}, hosts...)
		if slices.ContainsFunc(names, func(name string) bool { return slices.Contains(parts, name) }) {
			related = append(related, line)
		} else {
			others = append(others, line)
		}
	}

	lines := slices.Concat(related, others)
	if len(lines) == 0 {
		return "there are no sites"
	}
	if len(lines) > maxListedSites {
		lines = append(lines[:maxListedSites], "and more, which `peer get sites -A` lists")
	}
	return "the sites are:\n  " + strings.Join(lines, "\n  ")
}
