package people

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client/text"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/feature/auth/login"
	"starling.dev/starling/internal/keyfile"
	"starling.dev/starling/internal/textfile"
	"starling.dev/starling/peer/identity"
)

const userHelp = "A user logs in with an SSH key, and needs no account on any machine. Root on a manager stays an admin.\n\n" +
	"doctor, metrics and machine rtt take a role for the whole cluster.\n\n" +
	rolesHelp

// UserCommand returns `peer user`.
func UserCommand(c *command.Parts) *cobra.Command {
	cmd := command.Group(&cobra.Command{
		Use: "user", Short: "Manage people and tokens, and their roles",
		Long: userHelp,
	})
	cmd.AddCommand(userListCommand(c), userAddCommand(c), userTokenCommand(c), userRemoveCommand(c), userConfirmCommand(c),
		userRoleCommand(c, "grant", "Give a role to a user"), userRoleCommand(c, "revoke", "Take a role from a user"))
	return cmd
}

func userListCommand(c *command.Parts) *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List the users and tokens; you are marked *",
		Example: "  peer user ls -o wide", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := terminal.OneOf("-o", output, "", "wide", "json", "yaml"); err != nil {
				return err
			}
			got, err := c.Conn.Peer().Users(cmd.Context(), &apiv1.UsersRequest{})
			if err != nil {
				return err
			}

			table := c.Term.Style().Users(got.GetUsers(), output == "wide")
			if !got.GetEnabled() {
				table = ""
				c.Term.Say("The cluster has no users. Add the first with `peer user add NAME --key FILE`.")
			}
			if slices.ContainsFunc(got.GetUsers(), (*apiv1.UserInfo).GetWaiting) {
				c.Term.Say("The cluster was restored from a backup. A waiting user can't log in until `peer user confirm NAME`.")
			}
			return c.Term.Show(got, strings.TrimPrefix(output, "wide"), table)
		},
	}
	cmd.Flags().StringVarP(&output, "output", "o", "", "json, yaml or wide")
	return cmd
}

// roleFlags are the flags that name roles.
type roleFlags struct{ roles, namespaces []string }

func (f *roleFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringSliceVar(&f.roles, "role", nil, "viewer, operator, admin or privileged; may be repeated")
	f.addNamespace(cmd)
}

func (f *roleFlags) addNamespace(cmd *cobra.Command) {
	cmd.Flags().StringSliceVarP(&f.namespaces, "namespace", "n", nil,
		"limit the role to the namespace of this `NAME`, or to a pattern such as 'shop-*'; may be repeated")
}

// list returns each role in each namespace.
func (f *roleFlags) list(cmd *cobra.Command) (list []*apiv1.UserRole, err error) {
	places := []string{""}
	if cmd.Flags().Changed("namespace") {
		places = f.namespaces
		if len(places) == 0 || slices.Contains(places, "") { // an unset variable must not widen the role
			return nil, errors.New("--namespace is empty; name one, or leave it out for the whole cluster")
		}
		if len(f.roles) == 0 {
			return nil, errors.New("--namespace limits a role; name one with --role")
		}
	}

	for _, role := range f.roles {
		for _, namespace := range places {
			list = append(list, &apiv1.UserRole{Role: role, Namespace: namespace})
		}
	}
	return list, nil
}

func userAddCommand(c *command.Parts) *cobra.Command {
	var files []string
	var flags roleFlags
	cmd := &cobra.Command{
		Use: "add NAME --key FILE", Short: "Add a person, or give one more keys",
		Long: "Add a person with public SSH keys, and print the command with which they log in.\n\n" +
			"The first user is an admin, and turns users on permanently. The command then also prints a recovery key,\n" +
			"which begins with " + login.RecoveryLabel + " on a terminal. Never share that key.\n\n" + rolesHelp,
		Example: "  peer user add alice --key alice.pub\n  peer user add bob --key bob.pub --role operator --namespace shop",
		Args:    command.ExactArgs(1, "one user"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			req := &apiv1.ChangeUserRequest{Name: args[0]}
			if req.AddRoles, err = flags.list(cmd); err != nil {
				return err
			}
			if req.AddKeys, err = readKeys(cmd.Context(), c.Term, files); err != nil {
				return err
			}
			return addUser(cmd.Context(), c, req)
		},
	}
	cmd.Flags().StringArrayVar(&files, "key", nil, "a `FILE` with public SSH keys, of OpenSSH or RFC 4716; - is the standard input")
	flags.add(cmd)
	return cmd
}

// readKeys returns the public keys in files, at least one.
func readKeys(ctx context.Context, term *terminal.Terminal, files []string) (keys []string, err error) {
	for _, file := range files {
		in, err := term.Open(ctx, file)
		if err != nil {
			return nil, err
		}
		raw, err := textfile.Read(file, in, keyfile.MaxSize)
		if err := errors.Join(err, in.Close()); err != nil {
			return nil, fmt.Errorf("read the keys: %w", err)
		}

		found, err := keyfile.Parse(file, raw)
		if err != nil {
			return nil, err
		}
		for _, k := range found {
			key, err := login.ParseKey(k.Text)
			if err != nil {
				return nil, fmt.Errorf("%s:%d: %w", file, k.Line, err)
			}
			keys = append(keys, key)
		}
	}

	if len(keys) == 0 {
		return nil, errors.New("name a file with a public SSH key, as in --key ~/.ssh/id_ed25519.pub")
	}
	return keys, nil
}

func addUser(ctx context.Context, c *command.Parts, req *apiv1.ChangeUserRequest) error {
	all, err := c.Conn.Peer().Users(ctx, &apiv1.UsersRequest{})
	if err != nil {
		return err
	}
	if !all.GetEnabled() {
		return addFirstUser(ctx, c, req)
	}

	req.Create = !slices.ContainsFunc(all.GetUsers(), func(u *apiv1.UserInfo) bool { return u.GetName() == req.GetName() })
	got, err := changeUser(ctx, c, req)
	if err != nil {
		return err
	}
	if len(got.GetUser().GetRoles()) == 0 {
		c.Term.Say("%s may do nothing until you run `peer user grant %[1]s ROLE`.", req.GetName())
	}
	return sayInvitation(c, got)
}

func addFirstUser(ctx context.Context, c *command.Parts, req *apiv1.ChangeUserRequest) error {
	lesser := func(r *apiv1.UserRole) bool { return r.GetRole() != identity.AdminRole || r.GetNamespace() != "" }
	if slices.ContainsFunc(req.GetAddRoles(), lesser) {
		return errors.New("the first user is the admin of the whole cluster; add that person first, without --role")
	}
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return err
	}

	got, err := c.Conn.Peer().EnableUsers(ctx, &apiv1.EnableUsersRequest{Name: req.GetName(), Keys: req.GetAddKeys(), RecoveryKey: public})
	if err != nil {
		return err
	}
	recovery, err := credentialOf(c, got, nil)
	if err != nil {
		return err
	}

	recovery.Seed = private.Seed()
	c.Term.Say("user/%s added, with the role admin.\n", req.GetName())
	err = sayInvitation(c, got)
	c.Term.Say("\n-------- SECRET: store this offline, and never share it --------\n"+
		"The recovery key is for the day on which no admin can log in. In $%s, it acts as an admin.\n"+
		"No machine has it, and it is shown only now.\n", command.TokenEnv)
	if c.Term.Width > 0 { // a script may pass the key to an older program, which rejects the label
		c.Term.Print(login.RecoveryLabel)
	}
	c.Term.Print(recovery.String() + "\n")
	return err
}

// changeUser makes a change, and reports it on the standard error, since the output may be a token.
func changeUser(ctx context.Context, c *command.Parts, req *apiv1.ChangeUserRequest) (*apiv1.ChangeUserResponse, error) {
	got, err := c.Conn.Peer().ChangeUser(ctx, req)
	switch {
	case err != nil:
		return nil, err
	case req.GetRemove():
		c.Term.Say("user/%s removed", req.GetName())
	case req.GetCreate():
		c.Term.Say("user/%s added; roles: %s", req.GetName(), text.Roles(got.GetUser().GetRoles()))
	default:
		c.Term.Say("user/%s changed; keys: %d; roles: %s", req.GetName(), len(got.GetUser().GetKeys()), text.Roles(got.GetUser().GetRoles()))
	}
	sayTokens(c, req, got.GetTokens())
	c.Term.Warn(got.GetWarnings())
	return got, nil
}

// credentialOf returns the invitation in an answer. The given addresses come first, and then the one that this computer uses.
func credentialOf(c *command.Parts, got *apiv1.ChangeUserResponse, addresses []string) (login.Credential, error) {
	invitation, err := login.Parse(got.GetInvitation())
	if own, _ := c.Conn.Credential(); own != nil {
		invitation = invitation.At(own.Addresses[0])
	}
	return invitation.At(addresses...), err
}

func sayInvitation(c *command.Parts, got *apiv1.ChangeUserResponse) error {
	invitation, err := credentialOf(c, got, nil)
	if err == nil {
		c.Term.Say("%s logs in with this command, which is no secret:\n\n  peer login %s", got.GetUser().GetName(), invitation)
	}
	return err
}

const tokenHelp = "" +
	"Print a token. With it in $" + command.TokenEnv + ", commands need nothing else to reach the cluster. No machine has it.\n" +
	"A token can't be changed; `peer user remove NAME` ends it early, and so does the removal of its creator.\n" +
	"If it is limited to one namespace, that is its default for names and specs. Lists show all that it may read.\n" +
	"To logs and rollback --with-data, the namespace's name means the whole project, even if an app has it too.\n\n" +
	"Running commands end when the token expires. Commands fail if $PEER_SOCKET is set too.\n\n" +
	rolesHelp

func userTokenCommand(c *command.Parts) *cobra.Command {
	ttl := 90 * 24 * time.Hour
	var flags roleFlags
	var addresses []string
	cmd := &cobra.Command{
		Use: "token NAME --role ROLE", Short: "Create a token for a program, such as CI",
		Long:    tokenHelp,
		Example: "  peer user token ci --role operator --namespace shop --ttl 30d\n  peer user token previews --role operator -n 'shop-pr-*'",
		Args:    command.ExactArgs(1, "one token"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			req := &apiv1.ChangeUserRequest{Name: args[0], Create: true, TtlMs: ttl.Milliseconds()}
			if req.AddRoles, err = flags.list(cmd); err != nil {
				return err
			}
			if len(req.AddRoles) == 0 {
				return errors.New("name the token's role, as in --role operator --namespace shop")
			}
			for i, a := range addresses {
				if addresses[i], err = login.ParseAddress(a); err != nil {
					return err
				}
			}
			return createToken(cmd.Context(), c, req, addresses)
		},
	}
	flags.add(cmd)
	cmd.Flags().Var(command.Duration{To: &ttl}, "ttl", "how long the token is valid")
	cmd.Flags().StringSliceVar(&addresses, "address", nil, "a `HOST` at which the program reaches the cluster, if not the machines' own")
	return cmd
}

func createToken(ctx context.Context, c *command.Parts, req *apiv1.ChangeUserRequest, addresses []string) error {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return err
	}
	req.TokenKey = public
	got, err := changeUser(ctx, c, req)
	if err != nil {
		return err
	}

	token, err := credentialOf(c, got, addresses)
	if err != nil {
		return err
	}
	token.Seed, token.Namespace = private.Seed(), onlyNamespace(req.GetAddRoles())
	c.Term.Print(token.String() + "\n")
	c.Term.Say("Keep it secret, and put it into $%s. It is shown only now, and ends on %s.", command.TokenEnv,
		time.UnixMilli(got.GetUser().GetExpiresMs()).Format(time.DateTime))
	return nil
}

// onlyNamespace returns the namespace that all roles are limited to, or "". A pattern is not one namespace. There is at least one role.
func onlyNamespace(roles []*apiv1.UserRole) string {
	first := roles[0].GetNamespace()
	differs := func(r *apiv1.UserRole) bool { return r.GetNamespace() != first }
	if strings.HasSuffix(first, "*") || slices.ContainsFunc(roles, differs) {
		return ""
	}
	return first
}

func userRoleCommand(c *command.Parts, verb, short string) *cobra.Command {
	var flags roleFlags
	var keepTokens bool
	cmd := &cobra.Command{
		Use: verb + " NAME ROLE", Short: short, Long: short + ".\n\n" + rolesHelp,
		Example: "  peer user " + verb + " bob operator --namespace shop",
		Args:    command.ExactArgs(2, "a user and a role"),
		RunE: func(cmd *cobra.Command, args []string) error {
			flags.roles = args[1:]
			roles, err := flags.list(cmd)
			if err != nil {
				return err
			}

			req := &apiv1.ChangeUserRequest{Name: args[0], AddRoles: roles, KeepTokens: keepTokens}
			if verb == "revoke" {
				req.AddRoles, req.DropRoles = nil, roles
			}
			_, err = changeUser(cmd.Context(), c, req)
			return err
		},
	}
	flags.addNamespace(cmd)
	if verb == "grant" {
		cmd.Long += "\n\n" + grantHelp
	} else {
		cmd.Long += "\n\nThe tokens that the user could no longer create end with the role."
		cmd.Flags().BoolVar(&keepTokens, "keep-tokens", false, keepTokensHelp)
	}
	return cmd
}
