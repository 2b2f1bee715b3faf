package compose

import "testing"

func TestServicesThatStayApart(t *testing.T) {
	converts(t, `a: {image: a, x-apart: etcd}, b: {image: a, deploy: {replicas: 2, placement: {max_replicas_per_node: 1}}}, c: {image: a}`,
		map[string]string{"Deployment/a spec.apart": `"etcd"`, "Deployment/b spec.apart": `"b"`, "Deployment/c spec.apart": ""})
}
