package metrics

import (
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"runtime"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/feature/telemetry/usage"
	"starling.dev/starling/peer"
)

func addPeer(s *scrape, c *peer.Core) {
	figures := c.Figures()
	s.set("go_goroutines", float64(runtime.NumGoroutine()))
	s.set("starling_log_entries_total", float64(figures["entries"]))
	s.set("starling_actions", float64(figures["actions"]))
	s.set("starling_unreadable_changes_total", float64(figures["unreadable"]))

	churn, _ := c.Churn(time.Time{})
	for _, l := range churn {
		s.set("starling_loop_held", float64(l.Held), l.Loop)
		s.set("starling_loop_latest_entries", float64(l.Entries), l.Loop)
	}
}

func addMachine(s *scrape, self string, r usage.Reading) {
	m := r.Machine
	s.set("starling_machine_cpu_seconds_total", m.CPU.Seconds(), self)
	s.set("starling_machine_cpu_cores", float64(m.Cores), self)
	s.set("starling_machine_memory_bytes", float64(m.Memory), self)
	s.set("starling_machine_memory_size_bytes", float64(m.MemorySize), self)
	s.set("starling_machine_network_received_bytes_total", float64(m.Network.Received), self)
	s.set("starling_machine_network_sent_bytes_total", float64(m.Network.Sent), self)
	s.set("starling_machine_disk_used_bytes", float64(m.DiskUsed), self)
	s.set("starling_machine_disk_size_bytes", float64(m.DiskSize), self)

	for _, v := range r.Volumes {
		s.set("starling_volume_used_bytes", float64(v.Used), self, v.Key.Namespace, v.Key.Name)
		s.setPositive("starling_volume_size_bytes", float64(v.Size), self, v.Key.Namespace, v.Key.Name)
	}
}

func podLabels(self string, pod, owner api.Key) []string {
	return []string{self, pod.Namespace, cmp.Or(owner.Name, pod.Name), pod.Name}
}

func addKills(s *scrape, kills usage.Kills, labels []string) {
	s.set("starling_container_kills_total", float64(kills.Memory), append(labels, "memory")...)
	s.set("starling_container_kills_total", float64(kills.Disk), append(labels, "disk")...)
}

func addPod(s *scrape, self string, p usage.Pod, meter *usage.Meter) {
	pod := podLabels(self, p.Key, p.Owner)
	if p.Linked {
		s.set("starling_pod_network_received_bytes_total", float64(p.Network.Received), pod...)
		s.set("starling_pod_network_sent_bytes_total", float64(p.Network.Sent), pod...)
	}
	if freezes, leased := usage.Freezes(p); leased {
		s.set("starling_pod_freezes_total", float64(freezes), pod...)
	}

	for _, c := range p.Containers {
		labels := append(pod, c.Name)
		s.setBool("starling_container_running", c.Runs, labels...)
		s.set("starling_container_restarts_total", float64(c.Restarts), labels...)
		addKills(s, meter.Kills(c), labels)
		s.setPositive("starling_container_cpu_limit_cores", float64(c.CPULimit)/1000, labels...)
		s.setPositive("starling_container_memory_limit_bytes", float64(c.MemoryLimit), labels...)
		if c.Runs {
			s.set("starling_container_cpu_seconds_total", c.CPU.Seconds(), labels...)
			s.set("starling_container_cpu_throttled_seconds_total", c.Throttled().Seconds(), labels...)
			s.set("starling_container_memory_bytes", float64(c.Memory), labels...)
		}
	}
}

// addSite adds a site's certificate, and its routes. Those without requests are there too, so that the first ones count as an increase.
func addSite(s *scrape, self string, served sites.Site, requests map[traffic.Series]traffic.Counts) {
	for _, r := range served.Routes {
		counts := requests[traffic.Series{Of: served.Key, Path: r.Path}]
		s.setLatencies("starling_route_request_duration_seconds", counts, self, served.Namespace, served.Name, r.Path)
		s.set("starling_route_errors_total", float64(counts.Failed), self, served.Namespace, served.Name, r.Path)
	}

	if leaf := firstCertificate(served.TLS.PEM); leaf != nil {
		s.setTime("starling_certificate_start_timestamp_seconds", leaf.NotBefore, self, served.Namespace, served.Name)
		s.setTime("starling_certificate_expiry_timestamp_seconds", leaf.NotAfter, self, served.Namespace, served.Name)
	}
}

// firstCertificate returns nil if there is none that can be read. The site has a finding then.
func firstCertificate(text string) *x509.Certificate {
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			leaf, _ := x509.ParseCertificate(block.Bytes)
			return leaf
		}
	}
	return nil
}
