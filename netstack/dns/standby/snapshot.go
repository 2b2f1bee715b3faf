package standby

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net/netip"
	"os"

	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/dns"
	"starling.dev/starling/netstack/service"
)

// Settings are the part of a [dns.Config] that the primary and the standby share.
type Settings struct {
	Address        netip.AddrPort
	Cluster, NAT64 netip.Prefix
	// Resolvers lists the files that may name the machine's resolvers.
	Resolvers []string
	// API is the peer's socket for commands.
	API string
}

// config returns the configuration of a name server, except for the paths of namespaces.
func (s Settings) config(directory *service.Directory, upstream *dns.Forwarder, log *slog.Logger) dns.Config {
	return dns.Config{
		Address: s.Address.Addr(), Port: s.Address.Port(), Cluster: s.Cluster, NAT64: s.NAT64,
		Directory: directory, Upstream: upstream.Ask, Search: upstream.Search, Log: log,
		Translated: func(mode string) bool { return mode == netstack.IPv4CLAT },
	}
}

// A snapshot is a sequence of JSON values: a head, and then the pods. One value with all pods would need a large buffer.
type head struct {
	Settings
	Synced   bool
	Machines []service.Machine
	Services []service.Spec
	// Namespaces holds the paths of the network namespaces of the pods with their own name servers, by pod ID.
	Namespaces map[string]string
}

// noServer is the name server of a fork's pods: a text that can't be dialed. A standby can't open a fence for the addresses of an
// allowed host, and that of an earlier release would forward all their queries.
const noServer = "["

// writeSnapshot returns a new file in memory with the current directory.
func writeSnapshot(cfg Config) (*os.File, error) {
	all := cfg.Directory.Snapshot()
	h := head{Settings: cfg.Settings, Synced: all.Synced, Machines: all.Machines, Services: all.Services, Namespaces: map[string]string{}}
	for i, p := range all.Pods {
		if len(p.Nameservers) > 0 {
			h.Namespaces[p.ID] = cfg.PodNamespace(p.ID)
		}
		if p.Fenced {
			all.Pods[i].Nameservers = []string{noServer}
		}
	}

	fd, err := unix.MemfdCreate("names", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("create a snapshot of the names: %w", err)
	}
	file := os.NewFile(uintptr(fd), "names")
	buffer := bufio.NewWriter(file)
	out := json.NewEncoder(buffer)

	err = out.Encode(h)
	for i := 0; i < len(all.Pods) && err == nil; i++ {
		err = out.Encode(&all.Pods[i])
	}
	if err := errors.Join(err, buffer.Flush()); err != nil {
		file.Close()
		return nil, fmt.Errorf("write a snapshot of the names: %w", err)
	}
	return file, nil
}

// readSnapshot leaves the file's offset alone, since the keepers of several releases may share it.
func readSnapshot(file *os.File) (h head, directory *service.Directory, err error) {
	in := json.NewDecoder(io.NewSectionReader(file, 0, math.MaxInt64))
	if err := in.Decode(&h); err != nil {
		return h, nil, err
	}

	all := service.Change{Synced: h.Synced, Machines: h.Machines, Services: h.Services}
	for in.More() {
		var p service.Pod
		if err := in.Decode(&p); err != nil {
			return h, nil, err
		}
		all.Pods = append(all.Pods, p)
	}

	directory = service.NewDirectory()
	directory.Update(all)
	return h, directory, nil
}
