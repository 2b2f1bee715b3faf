package volumes

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/volume"
)

// This file has the decisions that only a person can make, and that end a finding.

// Accept gives up the writes that a failover may have dropped. It deletes no data.
func (v Volume) Accept(ctx context.Context) error {
	s, err := v.state(ctx)
	if err != nil {
		return err
	}
	losses := s.Undecided()
	if len(losses) == 0 {
		v.Print(fmt.Sprintf("%s has no lost writes to accept\n", s.Key))
		return nil
	}

	if err := v.write(ctx, "accept the lost writes", v.patch(volume.FieldAccepted, s.Accept())); err != nil {
		return err
	}
	for _, loss := range losses {
		copied := time.Unix(loss.Copied, 0).UTC().Format(time.RFC3339)
		v.Print(fmt.Sprintf("%s goes on without the last writes of %s, after %s\n", s.Key, loss.Machine, copied))
	}
	v.Say("The data that has them stays there until you discard it; see `peer volume ls`.")
	return nil
}

// Revoke removes all passwords but the current one from the backups, if confirm returns nil.
func (v Volume) Revoke(ctx context.Context, confirm func(question string) error) error {
	s, err := v.rekey(ctx, "list the passwords", nil)
	if err != nil {
		return err
	}
	others := s.Keys().Others
	if len(others) == 0 {
		v.Print(fmt.Sprintf("only one password opens the backups of %s\n", s.Key))
		return keyFailure(s)
	}

	v.Say("This removes the keys %s from %s. Their passwords then open none of its backups, wherever they are kept.",
		strings.Join(others, ", "), volume.Backup(s.Key, s.Fields).Repository)
	question := fmt.Sprintf("Do you keep the password in %s outside of the cluster?", volume.Backup(s.Key, s.Fields).Secret)
	if err := confirm(question); err != nil {
		return err
	}

	s, err = v.rekey(ctx, "revoke the earlier passwords", others)
	if err != nil {
		return err
	}
	if err := keyFailure(s); err != nil {
		return err
	}
	if left := s.Keys().Others; len(left) > 0 {
		return api.Errorf(api.Conflict, "the backups of %s still have the keys %s; repeat the command", s.Key, strings.Join(left, ", "))
	}
	v.Print(fmt.Sprintf("only the current password opens the backups of %s\n", s.Key))
	return nil
}

// rekey has the volume's home remove some keys from the repository and list the others, and waits for that.
func (v Volume) rekey(ctx context.Context, message string, revoked []string) (state, error) {
	s, err := v.withBackups(ctx)
	if err != nil {
		return s, err
	}

	request := rand.Text()
	if err := v.write(ctx, message, v.patch(volume.FieldRevoked, api.List(append([]string{request}, revoked...)...))); err != nil {
		return s, err
	}
	return v.await(ctx, "backup", func(s state) bool { return s.Keys().Request == request })
}

func keyFailure(s state) error {
	if failure := s.Keys().Failure; failure != "" {
		return api.Errorf(api.BackupFailed, "%s: %s", s.Key, failure)
	}
	return nil
}
