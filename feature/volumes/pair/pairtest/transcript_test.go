package pairtest

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/feature/volumes/pair"
)

func TestTheModelAnswersLikeDRBD(t *testing.T) {
	files, _ := filepath.Glob("testdata/*.txt")
	if len(files) == 0 {
		t.Fatal("there are no transcripts")
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			raw, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			want := strings.Split(string(raw), "\n")
			got := newPlayer(t).play(want)
			for n := range min(len(got), len(want)) {
				if got[n] != want[n] {
					t.Fatalf("line %d:\nmodel %s\nDRBD  %s", n+1, got[n], want[n])
				}
			}
			if len(got) != len(want) {
				t.Errorf("the model prints %d lines, and DRBD %d", len(got), len(want))
			}
		})
	}
}

// player does to the model what scripts/vm-test-drbd does to two machines.
type player struct {
	t       *testing.T
	network Network
	images  [2]*Image
	acked   [2]string
	isCut   [2]bool
	numbers map[uint64]int // of the UUIDs
}

func newPlayer(t *testing.T) *player {
	p := &player{t: t, network: Network{MetadataFlushes: true}, numbers: map[uint64]int{}}
	p.network.Reaches = func(a, b int) bool { return !p.isCut[a] && !p.isCut[b] }
	for m := range p.images {
		p.images[m] = &Image{Network: &p.network, Machine: m}
		p.run(m, "format")
	}
	return p
}

func (p *player) wait(d time.Duration) {
	const step = 100 * time.Millisecond
	for range d / step {
		p.network.Step(step)
	}
}

func (p *player) play(lines []string) (out []string) {
	for _, line := range lines {
		if strings.HasPrefix(line, " ") {
			continue
		}
		out = append(out, line)
		switch words := strings.Split(line, " "); words[0] {
		case "", "#":
		case "state":
			p.wait(2 * time.Second)
			out = append(out, p.state(0), p.state(1))
		case "wait":
			p.wait(8 * time.Second)
		case "power-cut":
			for _, name := range words[1:] {
				m := name[1] - '1'
				p.images[m].CutPower(0)
				p.acked[m], p.isCut[m] = "", false
			}
			p.wait(time.Minute)
		default:
			for _, command := range words[1:] {
				if !p.run(int(words[0][1]-'1'), command) {
					out = append(out, "  fails")
					break
				}
			}
		}
	}
	return out
}

func (p *player) run(m int, command string) bool {
	i := p.images[m]
	switch command {
	case "format", "attach", "disconnect", "flush", "promote", "demote", "detach", "resume", "remove":
		return i.Run(pair.Command(command)) == nil
	case "attach-fenced":
		err := i.Run(pair.Attach)
		i.doubted = i.status.Other != pair.Outdated
		return err == nil
	case "connect", "connect-discarding":
		other := netip.MustParseAddrPort(fmt.Sprintf("192.0.2.%d:1", 1-m))
		return i.Connect(pair.Link{Other: other, Discard: command != "connect"}) == nil
	case "await-sync":
		p.wait(time.Minute)
		return i.status.Disk == pair.UpToDate && i.status.Other == pair.UpToDate
	case "disconnect-gracefully":
		i.DisconnectGracefully()
	case "cut", "heal":
		p.isCut[m] = command == "cut"
	case "fail":
		i.Fault = FailsAll
	case "fail-flushes":
		i.Fault = FailsFlushes
	default:
		p.write(m, command)
	}
	return true
}

func (p *player) write(m int, command string) {
	verb, letter := command[:len(command)-1], command[len(command)-1]
	if verb != "write-" && verb != "write-unsynced-" {
		p.t.Fatalf("the command %q is unknown", command)
	}
	p.images[m].Write(Write{Block: int(letter - 'a'), Value: int64(letter), Through: verb != "write-", Done: func(isAcknowledged bool) {
		if isAcknowledged {
			p.acked[m] += string(letter)
		}
	}})
	p.wait(2 * time.Second)
}

func (p *player) state(m int) string {
	i := p.images[m]
	s, otherRole, uuids, holds := i.status, "Unknown", "", ""
	roles := map[bool]string{true: "Primary", false: "Secondary"}
	if i.peer != nil {
		otherRole = roles[i.peer.status.Primary]
	}
	if u, err := i.UUIDs(); err == nil {
		uuids = fmt.Sprintf("%d:%d", p.number(u.Current), p.number(u.Base))
	}
	for _, letter := range i.Cached {
		if letter != 0 && i.Fault == Healthy { // each fault stops the file system that has the image
			holds += string(rune(letter))
		}
	}

	data := fmt.Sprintf("uuids:%s holds:%s acknowledged:%s", uuids, holds, p.acked[m])
	if !s.Exists {
		return fmt.Sprintf("  m%d %s", m+1, data)
	}
	disks := []string{"DUnknown", "Diskless", "Inconsistent", "Outdated", "UpToDate"}
	return fmt.Sprintf("  m%d cs:%s ro:%s/%s ds:%s/%s %s wo:%s %s", m+1,
		[]string{"StandAlone", "WFConnection", "Sync", "Connected"}[s.Connection], roles[s.Primary], otherRole, disks[s.Disk], disks[s.Other],
		map[bool]string{true: "frozen", false: "running"}[s.Frozen], map[bool]string{true: "f", false: "d"}[s.Flushes], data)
}

func (p *player) number(id uint64) int {
	if id > justCreated && p.numbers[id] == 0 {
		p.numbers[id] = len(p.numbers) + 1
	}
	return p.numbers[id]
}
