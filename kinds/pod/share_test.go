package pod

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/codec"
)

func sharedSpec(mount api.Fields) api.Fields {
	f := api.Fields{"spec.containers.app.image": `"localhost/hello:1"`, "spec.containers.app.mounts.m.path": `"/m"`}
	for name, value := range mount {
		f["spec.containers.app.mounts.m."+name] = value
	}
	return f
}

func TestMistakesInAShareAreNamedWithoutItsPassword(t *testing.T) {
	for _, tt := range []struct {
		mount api.Fields
		want  string
	}{
		{api.Fields{"share": `"nfs://nas/srv"`, "options": `["nfsvers=4.1","hard"]`}, ""},
		{api.Fields{"share": `"smb://[fd00::1]:4455/media/films"`, "credentials": `"nas"`}, ""},
		{api.Fields{"share": `"nas:/srv"`}, "write nfs://HOST/PATH"},
		{api.Fields{"share": `"smb://nas/"`}, "names no directory"},
		{api.Fields{"share": `"smb://ada:hunter2@nas/media"`}, "into a secret"},
		{api.Fields{"share": `"smb://nas/media"`, "options": `["password=hunter2"]`}, "belongs in a secret"},
		{api.Fields{"share": `"smb://nas/media"`, "options": `["uid=1,password=hunter2"]`}, "an item of its own"},
		{api.Fields{"share": `"nfs://nas/srv"`, "credentials": `"nas"`}, "only an SMB share"},
		{api.Fields{"share": `"nfs://nas/srv"`, "volume": `"data"`}, "either a volume or a share"},
	} {
		var got string
		report := func(_, format string, args ...any) { got += fmt.Sprintf(format, args...) }
		mountRules(sharedSpec(tt.mount), "spec.containers.app.mounts", report)
		if !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") || strings.Contains(got, "hunter2") {
			t.Errorf("%v: got %q, want %q", tt.mount, got, tt.want)
		}
	}
}

func TestShareTiesAPodToNoMachineButTakesARight(t *testing.T) {
	f := sharedSpec(api.Fields{"share": `"smb://nas/media"`, "credentials": `"nas"`})
	if WaitsForMachine(f) || len(Weakened(f)) != 1 || len(SecretUses("default", f)) != 2 {
		t.Errorf("it waits: %t; weakened: %v; secrets: %v", WaitsForMachine(f), Weakened(f), SecretUses("default", f))
	}
}

func TestNewPasswordMountsAShareAgain(t *testing.T) {
	idWith := func(version string) api.Fields {
		f := sharedSpec(api.Fields{"share": `"smb://nas/media"`, "credentials": `"nas"`})
		f["pins"] = api.List("secret/nas", "secret/nas:password@"+version, "secret/nas:username@1")
		return codec.Encode(shareIDs(codec.Decode[shareReads](f)))
	}
	if maps.Equal(idWith("1"), idWith("2")) {
		t.Error("the share keeps its ID")
	}
}
