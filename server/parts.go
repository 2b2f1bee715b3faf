package server

import (
	"starling.dev/starling/internal/logs/clusterlogs"
	"starling.dev/starling/internal/telemetry/gather"
)

// parts are the subjects that the handlers call. They keep no state of their own.
type parts struct {
	singleLog    clusterlogs.Single
	mergedLogs   clusterlogs.Merged
	measurements gather.Cluster
}

// assemble gives each part the things that it needs, and returns the server. The server for machines has its own parts, because it
// passes no call on.
func (s *Server) assemble() *Server {
	cfg := s.cfg

	s.singleLog = clusterlogs.Single{Runtime: cfg.Runtime, Locate: s.locate, Untrusted: s.callers.isUntrusted}
	s.mergedLogs = clusterlogs.Merged{Read: s.read, Own: cfg.Logs, Client: s.memberClient, OnMember: s.callers.onMember, NoSuch: noSuch}

	s.measurements = gather.Cluster{
		Read: s.read, Around: s.around, Untrusted: s.callers.isUntrusted, NoSuch: noSuch,
		Local: gather.Local{Read: s.read, Runtime: cfg.Runtime, Meter: cfg.Meter, Traffic: cfg.Traffic, Accesses: cfg.Accesses},
	}
	return s
}
