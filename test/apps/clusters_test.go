//go:build apps

package apps

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// apart checks that some services run on different machines.
func (l lab) apart(namespace string, services ...string) {
	l.t.Helper()
	var machines []string
	for _, service := range services {
		machines = append(machines, l.machineOf(namespace, service))
	}
	if len(slices.Compact(slices.Sorted(slices.Values(machines)))) != len(services) {
		l.t.Errorf("%v run on the machines %v", services, machines)
	}
}

func TestEtcd(t *testing.T) {
	for _, file := range []string{"compose.yaml", "healthcheck.yaml"} {
		t.Run(file, func(t *testing.T) {
			l := newLab(t, "etcd")
			l.apply("etcd/" + file)
			l.apart("etcd", "etcd1", "etcd2", "etcd3")
			l.in("etcd/etcd1", "etcdctl put key kept", "OK")

			l.power("kill", "2")
			l.power("kill", "3")
			for _, member := range []string{"etcd1", "etcd2", "etcd3"} {
				if l.machineOf("etcd", member) == "1" {
					l.in("etcd/"+member, "! etcdctl endpoint health", "unhealthy")
				}
			}
			l.power("start", "2")
			l.power("start", "3")

			for _, member := range []string{"etcd1", "etcd2", "etcd3"} {
				l.in("etcd/"+member, "etcdctl get key", "kept")
			}
		})
	}
}

func TestSentinel(t *testing.T) {
	for name, stack := range map[string][]string{"plain": {"redis/compose.yaml"}, "bind": {"redis/compose.yaml", "redis/bind.yaml"}} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t, "redis")
			l.apply(stack...)
			l.in("cache/replica", "redis-cli -h primary set key kept; redis-cli get key", "kept")
			for slot := range 3 {
				ask := fmt.Sprintf("redis-cli -h sentinel-%d.sentinel -p 26379 ", slot)
				l.in("cache/replica", ask+"info sentinel; "+ask+"sentinel replicas main", `(?s)slaves=1,sentinels=3.*master-link-status\nok`)
			}

			l.apart("cache", "primary", "replica")
			lost, replica := l.machineOf("cache", "primary"), strings.TrimSpace(l.in("cache/replica", "hostname -i", `^172\.`))
			survivor := l.machineOf("cache", "replica")
			l.power("kill", lost)

			l.until("the sentinels name the replica", replica+"\n6379\n7\n", func() (string, bool) {
				return l.try("--lab", labName+"/"+survivor, "exec", "cache/replica", "--", "bash", "-c",
					"timeout 2 redis-cli -h sentinel -p 26379 sentinel get-master-addr-by-name main; redis-cli setrange key 4 too")
			})
			l.power("start", lost)
		})
	}
}

func TestRedisCluster(t *testing.T) {
	l := newLab(t, "redis")
	l.apply("small/redis-cluster/compose.yaml")

	for _, service := range []string{"dual", "four"} {
		l.in("rc/"+service, "getent hosts "+service+" | wc -l", "^3\n")
		create := "timeout 60 redis-cli --cluster create $(getent hosts " + service + ` | awk '{print $1":6379"}') --cluster-yes`
		l.in("rc/"+service, create, "All 16384 slots covered")
		l.in("rc/"+service, "for key in a b c; do redis-cli -c set $key 1; done", "^OK\nOK\nOK\n")
	}
}

func TestRabbitMQ(t *testing.T) {
	l := newLab(t, "rabbitmq")
	l.apply("rabbitmq/cluster.yaml")
	l.apart("mq", "rabbit1", "rabbit2", "rabbit3")
	for _, broker := range []string{"rabbit1", "rabbit2", "rabbit3"} {
		l.logs("mq/"+broker, "Server startup complete")
	}
	l.in("mq/rabbit1", "rabbitmqctl cluster_status", `Running Nodes\S*\s+(rabbit@rabbit\d\s+){3}`)
	l.peer(append([]string{"delete"}, files("rabbitmq/cluster.yaml")...)...)

	l.apply("rabbitmq/single.yaml")
	l.on(2, `exec 3<>/dev/tcp/10.64.0.3/5672; printf 'AMQP\0\0\11\1' >&3; timeout 2 cat <&3 | tr -cd A-Za-z || true`, "RabbitMQ")
	l.apply("rabbitmq/two-replicas.yaml")
	l.logs("mq2/rabbitmq", "Server startup complete")
}

func TestZooKeeper(t *testing.T) {
	l := newLab(t, "zookeeper")
	l.apply("zookeeper/compose.yaml")
	l.apart("zk", "zoo1", "zoo2", "zoo3")

	modes := `for n in 1 2 3; do exec 3<>/dev/tcp/zoo$n/2181; echo srvr >&3; grep Mode <&3; done | sort`
	l.in("zk/zoo1", modes, "Mode: follower\nMode: follower\nMode: leader\n")
}

func TestMongoDB(t *testing.T) {
	l := newLab(t, "mongo", "clients")
	l.apply("mongo/compose.yaml")
	l.peer("cp", "testdata/mongo/init.js", "mongo/client:/init.js")
	l.in("mongo/client", "node /init.js", "write true")
}
