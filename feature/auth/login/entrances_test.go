package login

import (
	"strings"
	"testing"
)

// A credential keeps eight addresses, and the managers at home alone have more.
func TestTheFrontComesEarlyAmongTheEntrances(t *testing.T) {
	managers := [][]string{{"b4", "router", "b6"}, nil, {"c4", "router", "c6"}}
	got := orderEntrances([]string{"a4", "a6"}, []string{"front"}, managers, [][]string{{"inner", "front"}})
	if want := "a4 front b4 c4 a6 router b6 c6 inner"; strings.Join(got, " ") != want {
		t.Errorf("got %v, want %s", got, want)
	}
}
