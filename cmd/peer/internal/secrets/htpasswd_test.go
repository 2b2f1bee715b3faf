package secrets

import (
	"maps"
	"strings"
	"testing"

	"starling.dev/starling/kinds/site/routing"
)

const hash = "$apr1$saltsalt$0123456789012345678901"

func TestEachFormOfALineGivesItsHash(t *testing.T) {
	for _, line := range []string{"\ufeffada:" + hash + "\r\n", " ada:" + hash + " \t", "ada:" + strings.ReplaceAll(hash, "$", "$$")} {
		if got := routing.Stored("ada", line); got != hash {
			t.Errorf("%q as a value: %q", line, got)
		}
		users, err := htpasswdUsers("users", "# staff\n"+line+"\n\nbob:{SHA}abc=\n")
		if !maps.Equal(users, map[string]string{"ada": hash, "bob": "{SHA}abc="}) {
			t.Errorf("%q in a file: %v, %v", line, users, err)
		}
	}
	for _, password := range []string{" pa$$word ", "$$1$$money"} {
		if got := routing.Stored("ada", password); got != password {
			t.Errorf("the password %q became %q", password, got)
		}
	}
}

func TestOtherLinesAreNotTakenForUsers(t *testing.T) {
	for _, env := range []string{"USERS='ada:" + hash + "'", "A: b"} {
		if users, err := htpasswdUsers(".env", env); len(users) > 0 || err != nil {
			t.Errorf("%s: %v, %v", env, users, err)
		}
	}
	for _, second := range []string{"bob:rqXexS6ZhobKA", "bob:$6$a$b", "ada:" + hash} {
		if _, err := htpasswdUsers("users", "ada:"+hash+"\n"+second); err == nil || !strings.HasPrefix(err.Error(), "users:2:") {
			t.Errorf("%s: %v", second, err)
		}
	}
}
