package destruction

import (
	"fmt"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/auth"
)

// Consent records a person's agreement. The zero value destroys nothing outside of forks.
type Consent struct {
	// Confirmed is the answer to an error with the code Unconfirmed.
	Confirmed bool
	// Now erases the data without its day.
	Now bool
}

// MayErase fails if the consent shortens the day of an object's data, and the caller may not do so.
func (c Consent) MayErase(caller auth.Caller, key api.Key) *api.Error {
	if !c.Now {
		return nil
	}
	return caller.May(auth.NeedFor(auth.Erase, key))
}

// Require fails unless there are no losses, or the person has agreed to them.
func (c Consent) Require(losses []string) *api.Error {
	if c.Confirmed || len(losses) == 0 {
		return nil
	}
	return api.Errorf(api.Unconfirmed, "this needs your confirmation; nothing was changed\n%s", strings.Join(losses, "\n"))
}

// describe words the end of some data. wayBack is the command that brings it back.
func (c Consent) describe(what, wayBack string) string {
	if c.Now {
		return what + " will be erased permanently"
	}
	return fmt.Sprintf("%s will be deleted; for 24 hours, `%s` brings it back", what, wayBack)
}
