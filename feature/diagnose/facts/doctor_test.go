package facts

import (
	"testing"
	"testing/fstest"
)

func TestMissingMemoryCgroupIsFound(t *testing.T) {
	for name, tt := range map[string]struct {
		root fstest.MapFS
		want int
	}{
		"Debian":          {fstest.MapFS{"cgroup.controllers": {Data: []byte("cpuset cpu io memory pids\n")}}, 0},
		"Raspberry Pi OS": {fstest.MapFS{"cgroup.controllers": {Data: []byte("cpuset cpu io pids\n")}}, 1},
		"v1":              {fstest.MapFS{"memory/tasks": {}, "cpu/tasks": {}}, 0},
		"v1 without it":   {fstest.MapFS{"cpu/tasks": {}}, 1},
	} {
		if got := cgroupFindings(tt.root); len(got) != tt.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
