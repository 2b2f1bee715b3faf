package checks

import (
	"testing"
	"time"

	"starling.dev/starling/kinds/pod"
)

func TestAnInterpreterWithoutOutputMayBufferIt(t *testing.T) {
	silent := func(age time.Duration, program string) *talker {
		k := newTalker(age)
		k.Inside = fakeInside{programs: []string{"sh", program}}
		k.check.Check([]Container{k.Container})
		return k
	}
	want := func(k *talker, texts ...string) {
		t.Helper()
		reads(t, k.check.Buffered([]Container{k.Container}), texts...)
	}

	want(silent(time.Hour, "python3.11"), "notice: pod/web-0: container app has written no output, and python3.11 buffers that by default. "+
		"If the program prints lines, set the variable PYTHONUNBUFFERED to 1.")
	want(silent(time.Second, "python3"))
	want(silent(time.Hour, "nginx"))

	k := silent(time.Hour, "python3")
	k.Setup.Env = map[string]pod.Variable{"PYTHONUNBUFFERED": {Text: "1"}}
	want(k)

	k = silent(time.Hour, "python3")
	k.says(1, "started")
	want(k)
}
