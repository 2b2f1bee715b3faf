package inspect

import (
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/terminal"
)

func TestALabSaysHowToOpenItsURLs(t *testing.T) {
	got := &apiv1.StatusResponse{Apps: []*apiv1.Summary{{Urls: []string{"http://shop.test/"}}}}
	empty := frame(func(*terminal.Terminal, string) error { return nil })
	for lab, want := range map[string]string{"": "", "1": "peer lab exec 1 -- curl", "other/2": "peer lab exec 2 --name other -- curl"} {
		var said strings.Builder
		err := empty.withURLNote(&command.Connection{Lab: lab}, got)(&terminal.Terminal{Errs: &said}, "")
		if err != nil || !strings.Contains(said.String(), want) || (want == "" && said.Len() > 0) {
			t.Errorf("--lab %q: %q, %v", lab, said.String(), err)
		}
	}
}
