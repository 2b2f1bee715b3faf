global: {scrape_interval: 5s}
scrape_configs:
  - {job_name: static, static_configs: [{targets: ["app:8000"]}]}
  - {job_name: compose-A, dns_sd_configs: [{names: [app], type: A, port: 8000, refresh_interval: 5s}]}
  - {job_name: swarm-tasks, dns_sd_configs: [{names: [tasks.app], type: A, port: 8000, refresh_interval: 5s}]}
  - {job_name: AAAA, dns_sd_configs: [{names: [app], type: AAAA, port: 8000, refresh_interval: 5s}]}
  - {job_name: native-AAAA, dns_sd_configs: [{names: [native], type: AAAA, port: 8000, refresh_interval: 5s}]}
  - {job_name: native-SRV, dns_sd_configs: [{names: [_http._tcp.native.mon.svc.cluster], refresh_interval: 5s}]}
  - {job_name: native-tasks, dns_sd_configs: [{names: [_http._tcp.tasks.native], refresh_interval: 5s}]}
