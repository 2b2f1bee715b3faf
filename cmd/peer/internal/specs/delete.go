package specs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/takeover"
	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/compose"
	"starling.dev/starling/kinds/maintenancemode"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/volume"
)

const deleteHelp = "Delete objects: all of them, or none if there is an error. `peer rollback KIND/NAME` restores one.\n" +
	"project/NAME stands for all objects of a project but its Namespace. `peer rollback project/NAME` restores them.\n" +
	"A project stays in maintenance unless its data goes too.\n\n" +
	"A volume or a secret goes only if you name it, or add --with-data to a project or a file. The secret of a volume's\n" +
	"backups goes only by its name. The command lists them and asks, except in a fork; without a terminal it needs --yes.\n" +
	"For 24 hours, a rollback brings them back with their data, unless an admin has erased that with --now."

// DeleteCommand returns `peer delete`.
func DeleteCommand(c *command.Parts) *cobra.Command {
	var from sources
	var note string
	var withData bool
	cmd := &cobra.Command{
		Use: "delete OBJ... | project/NAME | -f FILE", Short: "Delete objects",
		Long: deleteHelp,
		Example: "  peer delete web\n  peer delete -f web.yaml\n  peer delete project/shop --with-data\n" +
			"  peer delete secret/leaked --now",
		ValidArgsFunction: c.Complete.Objects,
		RunE: func(cmd *cobra.Command, args []string) error {
			edits, err := deletions(cmd.Context(), c, args, from, withData)
			if err != nil || len(edits) == 0 {
				return err
			}
			return c.Change(cmd.Context(), note, edits...)
		},
	}
	from.flags(cmd)
	c.AddDryRunFlag(cmd)
	c.AddDeletionFlags(cmd)
	cmd.Flags().BoolVar(&withData, "with-data", false, "of a project or a file: delete its volumes and secrets too")
	cmd.Flags().StringVarP(&note, "message", "m", "", "a note for the history")
	return cmd
}

// deletions returns the edits that a command line asks for, and says which data stays.
func deletions(ctx context.Context, c *command.Parts, args []string, from sources, withData bool) ([]*apiv1.Edit, error) {
	if len(args) == 0 && len(from.files) == 0 {
		return nil, errors.New("name an object, or a file with -f: peer delete OBJ... | -f FILE")
	}
	if len(from.files) == 0 {
		if err := from.refuseComposeFlags(); err != nil {
			return nil, err
		}
	}
	named, implied, err := namedObjects(ctx, c, args)
	if err != nil {
		return nil, err
	}
	if withData && len(implied)+len(from.files) == 0 {
		return nil, errors.New("--with-data is for a project or a file, as in `peer delete project/shop --with-data`; " +
			"delete a volume by its name")
	}
	if c.ErasesNow() && !withData && !slices.ContainsFunc(named, holdsData) {
		return nil, errors.New("--now erases volumes and secrets; name one, or add --with-data to a project or a file")
	}
	inFiles, err := objectsOfFiles(ctx, c, from, withData)
	if err != nil {
		return nil, err
	}

	edits, seen := deleteEdits(named), named
	var kept []string
	for _, key := range slices.Concat(implied, inFiles) {
		switch {
		case slices.Contains(seen, key):
		case holdsData(key) && !withData:
			kept = append(kept, key.String())
		case maintenancemode.Is(key) && !withData && !slices.Contains(inFiles, key):
			c.Term.Say("note: the project stays in maintenance until `peer maintenance project/%s off`", key.Namespace)
		default:
			edits = append(edits, &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_DELETE, Key: client.KeyTo(key), Implied: holdsData(key)})
		}
		seen = append(seen, key)
	}
	if len(kept) > 0 {
		c.Term.Say("note: the data stays, in %s; --with-data deletes it", strings.Join(kept, ", "))
	}
	return edits, nil
}

func holdsData(key api.Key) bool { return secret.Is(key) || volume.Is(key) }

// objectsOfFiles returns the objects that files describe, and those that earlier versions of Compose files have left. With withData, it
// adds the volumes that their workloads declare. It may repeat some.
func objectsOfFiles(ctx context.Context, c *command.Parts, from sources, withData bool) (keys []api.Key, err error) {
	if len(from.files) == 0 {
		return nil, nil
	}
	for _, file := range from.files {
		if _, err := os.Stat(file); errors.Is(err, os.ErrNotExist) && file != terminal.StdinName && filepath.Ext(file) == "" {
			return nil, fmt.Errorf("-f names a file, and there is no file %s; to delete the object, run `peer delete %[1]s`", file)
		}
	}

	from.compose.Adoption = takeover.Recorded(c.Conn.Peer())
	specs, project, err := readSpecs(ctx, c, from)
	if err != nil {
		return nil, err
	}
	for _, s := range specs {
		if !s.isLeftOut(ctx, c.Conn) {
			keys = append(keys, s.Key)
		}
	}
	if project != nil {
		applied, err := objectsOfCompose(ctx, c, from, project, withData)
		if err != nil {
			return nil, err
		}
		keys = append(keys, applied...)
	}
	if !withData {
		return keys, nil
	}
	return withVolumes(ctx, c, keys)
}

// objectsOfCompose returns the deployed objects of a Compose project. With withData, it adds the volumes and secrets that its files need.
func objectsOfCompose(ctx context.Context, c *command.Parts, from sources, project *compose.Project, withData bool) ([]api.Key, error) {
	if err := from.checkChosen(c.Keys, project.Namespace); err != nil {
		return nil, err
	}
	keys, err := project.Applied(ctx, c.Conn.Peer())
	if err != nil {
		return nil, err
	}
	started, err := project.StartedByRuns(ctx, c.Conn.Peer(), keys)
	if err != nil {
		return nil, err
	}
	if withData { // also after a deletion without it, so the workloads of the files count as owners
		variables := secret.Key(project.Namespace, secret.Variables) // the files need it only while its values are set
		return slices.Concat(keys, started, project.Keys(), []api.Key{variables}), nil
	}

	if len(keys) == 1 && compose.IsInventory(keys[0]) {
		switch _, err := c.Conn.GetOne(ctx, client.KeyTo(keys[0])); {
		case !client.Is(err, api.NotFound):
		case len(started) > 0:
			return started, nil
		default:
			return nil, api.Errorf(api.NotFound, "the project %s is not deployed; `peer get namespaces` lists the projects", project.Namespace)
		}
	}
	return append(keys, started...), nil
}

// withVolumes returns those of some objects that exist, and the volumes that any of them declares or has declared.
func withVolumes(ctx context.Context, c *command.Parts, keys []api.Key) (existing []api.Key, err error) {
	namespaces := map[string]bool{}
	for _, key := range keys {
		namespaces[key.Namespace] = true
		switch o, err := c.Conn.GetOne(ctx, client.KeyTo(key)); {
		case client.Is(err, api.NotFound), o.GetDeleting():
		case err != nil:
			return nil, err
		default:
			existing = append(existing, key)
		}
	}
	delete(namespaces, "")

	for _, namespace := range slices.Sorted(maps.Keys(namespaces)) {
		got, err := c.Conn.Peer().Get(ctx, &apiv1.GetRequest{Kind: volume.Key("", "").Kind, Namespace: namespace})
		if err != nil {
			return nil, err
		}
		for _, o := range got.GetObjects() {
			owner := api.Fields(o.GetFields()).String(volume.FieldOwner)
			if !o.GetDeleting() && slices.ContainsFunc(keys, func(key api.Key) bool { return key.String() == owner }) {
				existing = append(existing, client.KeyOf(o.GetKey()))
			}
		}
	}
	if len(existing) == 0 {
		return nil, api.Errorf(api.NotFound, "no object of the files exists; `peer get -A` lists the objects")
	}
	return existing, nil
}

// namedObjects returns the objects that the arguments name, and those of the projects that they name.
func namedObjects(ctx context.Context, c *command.Parts, args []string) (named, implied []api.Key, err error) {
	for _, a := range c.Keys.WithKind(ctx, args) {
		if project, ok := c.Keys.NamedProject(ctx, []string{a}); ok {
			objects, err := objectsOfProject(ctx, c, project)
			if err != nil {
				return nil, nil, err
			}
			implied = append(implied, objects...)
			continue
		}
		if project, ok := c.Keys.Project(ctx, []string{a}); ok {
			return nil, nil, fmt.Errorf("%s is a project; to delete all of it but its data, run `peer delete project/%[1]s`", project)
		}
		key, err := c.Keys.ParseKey(ctx, a)
		if err != nil {
			return nil, nil, err
		}
		named = append(named, key)
	}
	return named, implied, nil
}

// objectsOfProject returns the objects that people have written in a project. It fails if there are none.
func objectsOfProject(ctx context.Context, c *command.Parts, project string) (keys []api.Key, err error) {
	if project == api.DefaultNamespace {
		return nil, errors.New("the project default may hold settings of the cluster; name the objects that `peer get -n default` lists")
	}
	if err := c.Keys.CheckProject(project); err != nil {
		return nil, err
	}
	objects, err := c.Keys.ObjectsIn(ctx, project)
	if err != nil {
		return nil, err
	}

	for _, o := range objects {
		if client.ParentID(o) == "" && !o.GetDeleting() {
			keys = append(keys, client.KeyOf(o.GetKey()))
		}
	}
	if len(keys) == 0 {
		return nil, api.Errorf(api.NotFound, "the project %s has no objects; `peer get namespaces` lists the projects", project)
	}
	return keys, nil
}

func deleteEdits(keys []api.Key) (edits []*apiv1.Edit) {
	for _, k := range keys {
		edits = append(edits, &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_DELETE, Key: client.KeyTo(k)})
	}
	return edits
}
