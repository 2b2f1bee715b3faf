package drbd

import (
	"maps"
	"testing"

	"starling.dev/starling/feature/volumes/pair"
)

func TestTheStatusOfEachDeviceIsRead(t *testing.T) {
	const proc = `version: 8.4.11 (api:1/proto:86-101)
srcversion: 8A6ECBB384627AB4D9C4760
 0: cs:Connected ro:Secondary/Primary ds:UpToDate/UpToDate C r-----
    ns:4 nr:0 dw:0 dr:4 al:0 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:d oos:0
 1: cs:SyncSource ro:Primary/Secondary ds:UpToDate/Inconsistent C r-----
    ns:4 nr:0 dw:0 dr:4 al:0 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:2048
	[=====>..............] sync'ed: 33.4% (2048/3072)K
	finish: 0:00:08 speed: 248 (248) K/sec
 2: cs:StandAlone ro:Primary/Unknown ds:UpToDate/DUnknown   s-----
    ns:4 nr:0 dw:0 dr:4 al:0 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:0
 3: cs:Unconfigured

100: cs:WFConnection ro:Secondary/Unknown ds:Failed/DUnknown C r-----
    ns:4 nr:0 dw:0 dr:4 al:0 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:0
`
	want := map[int]pair.Status{
		0: {Exists: true, Connection: pair.Connected, Disk: pair.UpToDate, Other: pair.UpToDate},
		1: {
			Exists: true, Primary: true, Connection: pair.Syncing, Disk: pair.UpToDate, Other: pair.Inconsistent, Flushes: true, Behind: 2 << 20,
		},
		2:   {Exists: true, Primary: true, Frozen: true, Disk: pair.UpToDate, Flushes: true},
		3:   {Exists: true},
		100: {Exists: true, Connection: pair.Connecting, Disk: pair.Diskless, Flushes: true},
	}
	if got := parseDevices(proc); !maps.Equal(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}
