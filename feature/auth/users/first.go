package users

import (
	"crypto/ed25519"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/peer/admit"
	"starling.dev/starling/peer/audit"
	"starling.dev/starling/peer/identity"
)

// Lock validates the request for the first user, and returns the record that enables users.
func Lock(req *apiv1.EnableUsersRequest) (identity.Lock, error) {
	if err := identity.CheckUserName(req.GetName()); err != nil {
		return identity.Lock{}, err
	}
	keys, err := keysOf(req.GetKeys())
	if err != nil {
		return identity.Lock{}, err
	}
	if len(keys) == 0 || len(req.GetRecoveryKey()) != ed25519.PublicKeySize {
		return identity.Lock{}, api.Errorf(api.Invalid, "the first user needs a public SSH key, and the cluster a recovery key")
	}

	admin := identity.UserChange{Name: req.GetName(), Create: true, AddKeys: keys, AddRoles: []identity.Role{{Name: identity.AdminRole}}}
	return identity.Lock{Recovery: req.GetRecoveryKey(), Level: admit.UsersLevel, Admin: admin}, nil
}

// FirstRecord returns the record with which the audit trail begins.
func FirstRecord(req *apiv1.EnableUsersRequest) audit.Record {
	admin := []*apiv1.UserRole{{Role: identity.AdminRole}}
	return Record(&apiv1.ChangeUserRequest{Name: req.GetName(), Create: true, AddKeys: req.GetKeys(), AddRoles: admin})
}
