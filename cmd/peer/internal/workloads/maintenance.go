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
	"starling.dev/starling/kinds/maintenancemode"
	"starling.dev/starling/kinds/site"
)

const maintenanceHelp = `Switch a site or a project to maintenance. Visitors then get 503 with Retry-After, and the site's errorPage if it
has one. The pods keep running, certificates are still renewed, and the site raises no alarm. A project's maintenance
also covers sites that come later. Its internal sites keep serving, and published ports stay open.

The command returns when all machines that answer have switched. They end WebSockets and other streams at once, and
give open requests 10 seconds. It exits with 8 if another change has replaced the switch, if a machine that is not
silent has not confirmed it within 30 seconds, or if this machine reaches at most half of the voters.

The switch is not in the files, so apply, deploy and rollback leave it alone. Each "on" replaces the earlier --admit
and --retry-after. Switching a project resets the switches of its sites; switch a site afterwards to make it an
exception. Behind a proxy, --admit needs the site's trustedProxies.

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
			s := maintenanceSwitch{on: args[1] == "on", admit: admit, retryAfter: site.DefaultRetryAfter}
			if cmd.Flags().Changed("retry-after") {
				s.retryAfter = retryAfter
			}
			return switchMaintenance(cmd.Context(), c, args[0], s)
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

// maintenanceSwitch is the state that a command line asks for.
type maintenanceSwitch struct {
	on         bool
	admit      []string
	retryAfter time.Duration
}

// ofSite returns the edit that gives a site's own switch this state.
func (s maintenanceSwitch) ofSite(key *apiv1.Key) *apiv1.Edit {
	fields := api.Fields{}
	if s.on {
		fields = s.settings(site.FieldAdmit, site.FieldRetryAfter)
		fields[site.FieldMaintenance] = api.Bool(true)
	}
	unset := slices.DeleteFunc([]string{site.FieldMaintenance, site.FieldAdmit, site.FieldRetryAfter}, fields.Has)
	return &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_PATCH, Key: key, MustExist: true, Fields: fields, Unset: unset}
}

func (s maintenanceSwitch) settings(admitPath, retryAfterPath string) api.Fields {
	fields := api.Fields{retryAfterPath: api.Duration(s.retryAfter)}
	if len(s.admit) > 0 {
		fields[admitPath] = api.List(s.admit...)
	}
	return fields
}

// switchMaintenance switches the site or project with a name in one change set, and waits until that is in force.
func switchMaintenance(ctx context.Context, c *command.Parts, name string, s maintenanceSwitch) error {
	project, err := c.Keys.ProjectToChange(ctx, []string{name})
	if err != nil {
		return err
	}

	var edits []*apiv1.Edit
	wanted := &apiv1.AwaitMaintenanceRequest{On: s.on, Admit: s.admit}
	if project != "" {
		name, wanted.Key = "project/"+project, &apiv1.Key{Namespace: project}
		edits, wanted.OnlySites, err = projectSwitch(ctx, c, project, s)
	} else if wanted.Key, err = siteNamed(ctx, c, name); err == nil {
		name = client.KeyOf(wanted.Key).String()
		edits, err = siteSwitch(ctx, c, wanted.Key, s)
	}
	if err != nil {
		return err
	}

	note := "end the maintenance"
	if s.on {
		note = "begin maintenance"
	}
	if len(edits) == 0 {
		c.Term.Say("Nothing changes: %s is not in maintenance.", name)
	} else if err := c.Change(ctx, note, edits...); err != nil {
		return err
	}
	if c.DryRun() {
		return nil
	}

	if err := confirmMaintenance(ctx, c, name, wanted); err != nil {
		return err
	}
	if s.on {
		c.Term.Say("Visitors get 503 until `peer maintenance %s off`.", name)
		tellOpenPorts(ctx, c, wanted.Key.GetNamespace())
	}
	return nil
}

// projectSwitch returns the edits that switch a project. onlySites says that they switch only its present sites, since a peer is too
// old for more.
func projectSwitch(ctx context.Context, c *command.Parts, project string, s maintenanceSwitch) (
	edits []*apiv1.Edit, onlySites bool, err error,
) {
	objects, err := c.Keys.ObjectsIn(ctx, project, "spec.internal", "lifecycle")
	if err != nil {
		return nil, false, err
	}
	old, err := peerBelow(ctx, c, maintenancemode.Since)
	if err != nil {
		return nil, false, err
	}
	onlySites = s.on && old != ""
	writesMode := s.on && old == ""

	hasSite := false
	for _, o := range objects {
		key, f := client.KeyOf(o.GetKey()), api.Fields(o.GetFields())
		switch {
		case o.GetDeleting():
		case maintenancemode.Is(key) && !(writesMode && key == maintenancemode.Key(project)):
			edits = append(edits, &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_DELETE, Key: o.GetKey()})
		case site.Is(key) && !site.IsInternal(f):
			hasSite = true
			if onlySites {
				edits = append(edits, s.ofSite(o.GetKey()))
			} else if f.Bool(site.FieldMaintenance) {
				edits = append(edits, maintenanceSwitch{}.ofSite(o.GetKey()))
			}
		}
	}

	switch {
	case onlySites && !hasSite:
		return nil, false, fmt.Errorf("the project %s has no site for visitors; `peer stop %[1]s` stops its apps", project)
	case onlySites:
		c.Term.Say("warning: sites that come later stay open, since the peer of %s is too old; run `peer upgrade`", old)
	case writesMode:
		if !hasSite {
			c.Term.Say("note: the project %s has no site for visitors yet; `peer stop %[1]s` stops its apps", project)
		}
		fields := s.settings(maintenancemode.FieldAdmit, maintenancemode.FieldRetryAfter)
		edits = append(edits, &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_APPLY, Key: client.KeyTo(maintenancemode.Key(project)), Fields: fields})
	}
	return edits, onlySites, nil
}

// siteSwitch returns the edits that switch one site. To open it, they also make it an exception to its project's maintenance.
func siteSwitch(ctx context.Context, c *command.Parts, key *apiv1.Key, s maintenanceSwitch) ([]*apiv1.Edit, error) {
	edits := []*apiv1.Edit{s.ofSite(key)}
	if s.on {
		return edits, nil
	}

	objects, err := c.Keys.ObjectsIn(ctx, key.GetNamespace(), maintenancemode.FieldExcept)
	for _, o := range objects {
		open := api.Fields(o.GetFields()).Strings(maintenancemode.FieldExcept)
		if maintenancemode.Is(client.KeyOf(o.GetKey())) && !o.GetDeleting() && !slices.Contains(open, key.GetName()) {
			fields := api.Fields{maintenancemode.FieldExcept: api.List(append(open, key.GetName())...)}
			edits = append(edits, &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_PATCH, Key: o.GetKey(), MustExist: true, Fields: fields})
		}
	}
	return edits, err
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
