package login

import (
	"crypto/ed25519"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/peer/identity"
)

// visitor is a client that has proved that it holds a key, or a grant of one.
type visitor struct {
	// key is the text of the token's key, or of the SSH key that signed the grant.
	key     string
	isToken bool
	// expires is the end of the grant.
	expires time.Time
}

// visitorOf verifies the hello of a client with a key.
func visitorOf(h hello, cluster []byte, key ed25519.PublicKey, now time.Time) (visitor, error) {
	if h.Grant == nil {
		return visitor{key: identity.TokenKey(key), isToken: true}, nil
	}

	signer, err := h.Grant.signer(cluster, key)
	if err != nil {
		return visitor{}, api.Errorf(api.LoginRefused, "the login is damaged, or for another cluster; run `peer login`")
	}

	v := visitor{key: keyText(signer), expires: time.Unix(h.Grant.Expires, 0)}
	if v.expires.After(now.Add(MaxLife + identity.MaxClockSkew)) {
		return visitor{}, api.Errorf(api.LoginRefused, "the login would last longer than %s; run `peer login`", api.FormatDuration(MaxLife))
	}
	return v, nil
}

// user returns the visitor's user, or the reason why the visitor is refused now.
func (v visitor) user(users *identity.Users, now time.Time) (identity.User, error) {
	user, known := users.ByKey(v.key)
	if !known {
		if err := refuseWaiting(users, func(key string) bool { return key == v.key }); err != nil {
			return user, err
		}
	}

	switch {
	case !known && v.isToken:
		return user, api.Errorf(api.LoginRefused, "the token was removed, perhaps with its creator; create another with `peer user token`")
	case !known:
		return user, api.Errorf(api.LoginRefused, "the SSH key %s belongs to no user any more; an admin can add it with `peer user add`",
			Fingerprint(v.key))
	case !user.Expires.IsZero() && !now.Before(user.Expires):
		return user, api.Errorf(api.LoginRefused, "the token %s expired at %s; an admin can create another with `peer user token`",
			user.Name, user.Expires.UTC().Format(time.RFC3339))
	case !v.isToken && !now.Before(v.expires):
		return user, api.Errorf(api.LoginRefused, "the login of %s expired at %s; run `peer login`", user.Name,
			v.expires.UTC().Format(time.RFC3339))
	}
	return user, nil
}

// refuseWaiting returns an error if a restore has suspended a key that matches.
func refuseWaiting(users *identity.Users, matches func(key string) bool) error {
	for _, user := range users.List() {
		if slices.ContainsFunc(user.Waiting, matches) {
			const format = "the cluster was restored from a backup, so %s waits for an admin; root on a manager runs `peer user confirm %[1]s`"
			return api.Errorf(api.LoginRefused, format, user.Name)
		}
	}
	return nil
}

// lost reports whether the visitor no longer is the same user with at least the same roles. An expired token is no user.
func (v visitor) lost(before identity.User, users *identity.Users, now time.Time) bool {
	user, known := users.ByKey(v.key)
	return !known || user.Record != before.Record || (!user.Expires.IsZero() && now.After(user.Expires)) ||
		slices.ContainsFunc(before.Roles, func(r identity.Role) bool { return !slices.Contains(user.Roles, r) })
}

// checkClock refuses a client whose clock is so wrong that its login would end at another time than it thinks.
func checkClock(h hello, now time.Time) error {
	theirs := time.Unix(h.Clock, 0)
	if theirs.Sub(now).Abs() <= identity.MaxClockSkew {
		return nil
	}
	return api.Errorf(api.LoginRefused, "this computer's clock shows %s, and the machine's %s; set the wrong one, if possible with NTP",
		theirs.UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339))
}

// choose returns the first offered fingerprint that belongs to a user.
func choose(offer []string, users *identity.Users) (string, error) {
	known := map[string]bool{}
	for _, user := range users.List() {
		for _, key := range user.Keys {
			known[Fingerprint(key)] = true
		}
	}

	if i := slices.IndexFunc(offer, func(fingerprint string) bool { return fingerprint != "" && known[fingerprint] }); i >= 0 {
		return offer[i], nil
	}

	isOffered := func(key string) bool { return Fingerprint(key) != "" && slices.Contains(offer, Fingerprint(key)) }
	if err := refuseWaiting(users, isOffered); err != nil {
		return "", err
	}
	return "", api.Errorf(api.LoginRefused, "none of your SSH keys belongs to a user; name another with --key, "+
		"or send your public key to an admin, who runs `peer user add NAME --key FILE`")
}
