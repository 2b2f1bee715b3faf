package volumes

import (
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

func TestCopyWithoutAHomeIsLeftBehind(t *testing.T) {
	all := []*apiv1.VolumeData{{Machine: "m1", Role: "copy"}, {Machine: "m2", Role: "home"}}
	if with, without := onlyOn("m1", all), onlyOn("m1", all[:1]); len(with) != 0 || len(without) != 1 {
		t.Error(with, without)
	}
}
