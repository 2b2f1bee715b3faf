package specs

import (
	"context"
	"errors"
	"fmt"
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
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/volume"
)

const deleteHelp = "Delete objects: all of them, or none if there is an error. `peer rollback KIND/NAME` restores one.\n" +
	"Secrets, and the volumes of pods, stay until they are deleted by name.\n" +
	"The data of a volume is kept for another 24 hours.\n\n" +
	"project/NAME stands for all objects of a project but its volumes, its secrets and its Namespace. `peer rollback\n" +
	"project/NAME` restores them. With --with-data, the volumes and secrets go too; secrets can't be restored."

// DeleteCommand returns `peer delete`.
func DeleteCommand(c *command.Parts) *cobra.Command {
	var from sources
	var note string
	var withData bool
	cmd := &cobra.Command{
		Use: "delete OBJ... | project/NAME | -f FILE", Short: "Delete objects",
		Long:              deleteHelp,
		Example:           "  peer delete web\n  peer delete -f web.yaml\n  peer delete project/shop-preview --with-data",
		ValidArgsFunction: c.Complete.Objects,
		RunE: func(cmd *cobra.Command, args []string) error {
			keys, err := doomed(cmd.Context(), c, args, from, withData)
			if err != nil || len(keys) == 0 {
				return err
			}
			return c.Change(cmd.Context(), note, deleteEdits(keys)...)
		},
	}
	from.flags(cmd)
	c.AddDryRunFlag(cmd)
	cmd.Flags().BoolVar(&withData, "with-data", false, "of a project: delete its volumes and secrets too")
	cmd.Flags().StringVarP(&note, "message", "m", "", "a note for the history")
	return cmd
}

func doomed(ctx context.Context, c *command.Parts, args []string, from sources, withData bool) ([]api.Key, error) {
	if len(args) == 0 && len(from.files) == 0 {
		return nil, errors.New("name an object, or a file with -f: peer delete OBJ... | -f FILE")
	}
	keys, err := namedObjects(ctx, c, args, withData)
	if err != nil {
		return nil, err
	}
	if len(from.files) == 0 {
		return keys, nil
	}
	for _, file := range from.files {
		if _, err := os.Stat(file); errors.Is(err, os.ErrNotExist) && file != terminal.StdinName && filepath.Ext(file) == "" {
			return nil, fmt.Errorf("-f names a file, and there is no file %s; to delete the object, run `peer delete %[1]s`", file)
		}
	}

	from.compose.Adoption = takeover.Recorded(c.Conn.Peer())
	specs, project, err := readSpecs(ctx, c, from)
	for _, s := range specs {
		if secret.Is(s.Key) { // data may depend on its values
			c.Term.Say("note: %s was kept, because deleting a secret can't be undone; to erase it, run `peer delete %[1]s`", s.Key)
		} else if !s.isLeftOut(ctx, c.Conn) {
			keys = append(keys, s.Key)
		}
	}
	if project == nil {
		return keys, err
	}
	if err := from.checkChosen(c.Keys, project.Namespace); err != nil {
		return nil, err
	}

	applied, err := project.Applied(ctx, c.Conn.Peer())
	if len(applied) == 1 && compose.IsInventory(applied[0]) {
		if _, err := c.Conn.GetOne(ctx, client.KeyTo(applied[0])); client.Is(err, api.NotFound) {
			return nil, api.Errorf(api.NotFound, "the project %s is not deployed; `peer get namespaces` lists the projects", project.Namespace)
		}
	}
	return append(keys, slices.DeleteFunc(applied, func(k api.Key) bool { return slices.Contains(keys, k) })...), err
}

// namedObjects returns the objects that the arguments name, also through their projects.
func namedObjects(ctx context.Context, c *command.Parts, args []string, withData bool) (keys []api.Key, err error) {
	hasProject := false
	for _, a := range c.Keys.WithKind(ctx, args) {
		if project, ok := c.Keys.NamedProject(ctx, []string{a}); ok {
			objects, err := objectsOfProject(ctx, c, project, withData)
			if err != nil {
				return nil, err
			}
			keys, hasProject = append(keys, objects...), true
			continue
		}
		if project, ok := c.Keys.Project(ctx, []string{a}); ok {
			return nil, fmt.Errorf("%s is a project; to delete all of it but its data, run `peer delete project/%[1]s`", project)
		}
		key, err := c.Keys.ParseKey(ctx, a)
		if err != nil {
			return nil, err
		}
		keys = append(keys, key)
	}

	if withData && !hasProject {
		return nil, errors.New("--with-data is for a project, as in `peer delete project/shop --with-data`; delete a volume by its name")
	}
	return keys, nil
}

// objectsOfProject returns the objects that people have written in a project, and says which of them stay.
func objectsOfProject(ctx context.Context, c *command.Parts, project string, withData bool) (keys []api.Key, err error) {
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

	var kept []string
	for _, o := range objects {
		switch key := client.KeyOf(o.GetKey()); {
		case client.ParentID(o) != "" || o.GetDeleting():
		case !withData && (secret.Is(key) || volume.Is(key)):
			kept = append(kept, key.String())
		default:
			keys = append(keys, key)
		}
	}

	if len(keys)+len(kept) == 0 {
		return nil, api.Errorf(api.NotFound, "the project %s has no objects; `peer get namespaces` lists the projects", project)
	}
	if len(kept) > 0 {
		c.Term.Say("note: the data stays, in %s; `peer delete project/%s --with-data` deletes it", strings.Join(kept, ", "), project)
	}
	return keys, nil
}

func deleteEdits(keys []api.Key) (edits []*apiv1.Edit) {
	for _, k := range keys {
		edits = append(edits, &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_DELETE, Key: client.KeyTo(k)})
	}
	return edits
}
