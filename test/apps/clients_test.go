//go:build apps

package apps

import (
	"regexp"
	"strings"
	"testing"
)

var clientLine = regexp.MustCompile(`(?m)^(\S+) +rc=(\d+).*$`)

func TestClients(t *testing.T) {
	l := newLab(t, "clients", "nginx", "redis", "zookeeper")
	l.apply("clients/compose.yaml")
	l.in("cl/plain", "curl -fsS http://web/ && busybox nc -w1 redis 6379 -e true", "addr=172")

	clients := strings.Count(contentOf(t, "testdata/clients/try.sh"), "\nt ")
	for _, service := range []string{"cl/plain", "cl/many"} {
		lines := clientLine.FindAllStringSubmatch(l.in(service, "bash /try.sh", ""), -1)
		for _, line := range lines {
			refusal := strings.HasPrefix(line[1], "closed:")
			if failed, timedOut := line[2] != "0", line[2] == "124" && !strings.Contains(line[1], "wait-for-it"); failed != refusal || timedOut {
				t.Errorf("%s: %s", service, line[0])
			}
		}
		if len(lines) != clients {
			t.Errorf("%s: %d of %d clients have run", service, len(lines), clients)
		}
	}

	for _, flag := range []string{"", "-Djava.net.preferIPv4Stack=true"} {
		l.in("cl/java", "java "+flag+" -cp /classes Get web", `getLocalHost \S+/172\..*\nsocket Socket.*\nhttp 200`)
	}
}

func TestOwnAddress(t *testing.T) {
	l := newLab(t, "clients")
	l.apply("small/own-address/compose.yaml")
	for _, other := range []string{"two", "three", "four"} {
		l.in("own/"+other, "for flag in i I; do curl -fsS http://$(curl -fsS http://one/$flag)/who; done", "^one\none\n$")
	}
}

func TestAccessRules(t *testing.T) {
	l := newLab(t, "postgres", "mariadb", "redis", "nginx")
	l.apply("acl/compose.yaml", "acl/site.yaml")

	for client, server := range map[string]string{"acl/pg": "pg4", "acl/pg4": "pg"} {
		own := regexp.QuoteMeta(l.in(client, "hostname -i", `^172\.`))
		for _, database := range []string{"postgres", "template1"} {
			l.in(client, "PGPASSWORD=pw psql -h "+server+" -U postgres -d "+database+" -Atc 'select inet_client_addr()'", "^"+own)
		}
	}
	for _, user := range []string{"docker", "anyone"} {
		l.in("acl/maria", "mariadb -h maria.acl -u "+user+" -ppw -Ne 'select user()'", user+`@172\.`)
	}

	l.in("acl/pg", `exec 3<>/dev/tcp/redis4/6379; echo ping >&3; head -c 60 <&3`, "DENIED") // no client counts as local
	l.in("acl/pg", "for path in '' private local; do curl -s -o /dev/null -w '%{http_code} ' http://web/$path; done", "^200 200 403 $")
	l.on(1, "curl -fsS -m 5 -H 'Host: acl.test' http://10.64.0.2/", `^addr=10\.64\.0\.1 `)
}

func TestMemoryLimits(t *testing.T) {
	l := newLab(t, "zookeeper", "clients")
	l.peer(append([]string{"apply"}, files("small/memory/compose.yaml")...)...)
	l.logs("mem/plain", `max heap 1?\d\d MB\n(.*\n)*finished`)
	l.logs("mem/node", "268435456")
}

func TestPrometheus(t *testing.T) {
	l := newLab(t, "prometheus", "clients")
	l.apply("prometheus/compose.yaml", "prometheus/native.yaml")

	for job, count := range map[string]string{"static": "1", "compose-A": "3", "swarm-tasks": "3", "native-SRV": "1", "native-tasks": "3"} {
		up := `[.data.activeTargets[] | select(.scrapePool == "` + job + `" and .health == "up")] | length`
		l.on(1, "curl -fsS -m 5 http://10.64.0.1:9090/api/v1/targets | jq '"+up+"'", "^"+count+"\n")
	}
}
