package oci

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"
)

func TestCountersOfBothCgroupVersions(t *testing.T) {
	want := Counters{
		OOMKills: 3, AtMemoryLimit: true, Throttled: 4 * time.Second, FailedForks: 7, Processes: 19, MaxProcesses: 20, Frozen: true,
		Unreclaimable: 30, Refaults: 5,
	}
	for unified, files := range map[bool]map[string]string{
		true: {
			"c/pids.events": "max 7", "c/pids.current": "19", "c/pids.max": "20", "c/cpu.stat": "nr_periods 50\nnr_throttled 40",
			"c/memory.events": "max 90\noom 2\noom_kill 3\noom_group_kill 0", "c/cgroup.freeze": "1",
			"c/memory.stat": "anon 10\nanon_thp 8\nshmem 20\nworkingset_refault_file 5",
		},
		false: {
			"pids/c/pids.events": "max 7", "pids/c/pids.current": "19", "pids/c/pids.max": "20", "cpu/c/cpu.stat": "nr_throttled 40",
			"memory/c/memory.oom_control": "oom_kill_disable 0\noom_kill 3", "freezer/c/freezer.self_freezing": "1",
			"memory/c/memory.max_usage_in_bytes": "4096", "memory/c/memory.limit_in_bytes": "4096",
			"memory/c/memory.stat": "rss 10\nshmem 20\nworkingset_refault_file 5\ntotal_rss 10",
		},
	} {
		root := t.TempDir()
		for name, text := range files {
			path := filepath.Join(root, name)
			if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, []byte(text+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
		}

		if got, err := readCounters(root, "/c", unified); got != want || err != nil {
			t.Errorf("unified %v: got %+v, %v", unified, got, err)
		}
		if _, err := readCounters(root, "/ended", unified); err == nil {
			t.Errorf("unified %v: a container that has ended has counters", unified)
		}
	}
}

func TestProgramHasTheIdentityThatFilesSee(t *testing.T) {
	got := parseProgram(7, "Name:\tdb\nState:\tT (stopped)\nUid:\t0\t1\t2\t3\nGid:\t4\t5\t6\t7\nGroups:\t8 9 \nCapEff:\t0000000000000002\n")
	if want := (Program{PID: 7, Stopped: true, UID: 3, Groups: []uint32{7, 8, 9}, OverridesModes: true}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v", got)
	}
}

func TestLayerIsTheUpperDirectoryOfTheRoot(t *testing.T) {
	const mounts = "9 8 0:4 / /mnt rw - overlay overlay rw,upperdir=/other\n" +
		"8 6 0:3 / / rw - overlay overlay rw,upperdir=/my\\040disk/2/fs,uuid=on\n"
	if got := upperDir(mounts); got != "/my disk/2/fs" {
		t.Errorf("got %q", got)
	}
}

func TestDescriptorsOfAProcess(t *testing.T) {
	if d := descriptorsOf(os.Getpid()); d.Open < 3 || d.Limit <= d.Open {
		t.Errorf("got %+v", d)
	}
}

func TestNetstatCounterIsBelowItsName(t *testing.T) {
	if got := netstatCounter("TcpExt: A ListenOverflows\nTcpExt: 1 2\nIpExt: B C\nIpExt: 3 4\n", "ListenOverflows"); got != 2 {
		t.Errorf("got %d", got)
	}
}
