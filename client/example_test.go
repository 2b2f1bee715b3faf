package client_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds"
	"starling.dev/starling/test/rig"
)

// This example applies a spec, waits until its deployment has converged, and lists the pods.
func Example() {
	socket, stop := rig.Temporary() // in your program, use client.DefaultSocket
	defer stop()

	cluster := client.New(socket)
	defer cluster.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	specs, err := kinds.Catalog().ParseYAML("web.yaml", []byte(`
kind: Deployment
name: web
spec:
  replicas: 2
  containers: {app: {image: "localhost/hello:1"}}
`))
	if err != nil {
		log.Fatal(err)
	}

	web := client.KeyTo(specs[0].Key)
	edit := &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_APPLY, Key: web, Fields: specs[0].Fields}
	applied, err := cluster.Apply(ctx, &apiv1.ApplyRequest{Edits: []*apiv1.Edit{edit}, Message: "first version"})
	if err != nil {
		log.Fatal(client.AsError(err))
	}
	fmt.Println(client.KeyOf(web), applied.GetOutcomes()[0].GetResult())

	states, err := cluster.Watch(ctx, &apiv1.WatchRequest{Kind: web.GetKind(), Namespace: web.GetNamespace(), Name: web.GetName()})
	if err != nil {
		log.Fatal(client.AsError(err))
	}
	defer states.Close()
	for converged := false; !converged; {
		if !states.Receive() {
			log.Fatal("the watch has ended: ", client.AsError(states.Err()))
		}
		converged, err = client.Holds(states.Msg(), "converged")
		if err != nil {
			log.Fatal(err) // the rollout has failed
		}
	}

	pods, err := client.PodsOf(ctx, cluster, web)
	if err != nil {
		log.Fatal(client.AsError(err))
	}
	for _, pod := range pods {
		fmt.Println("a pod is", pod.GetPhase(), "on", api.Fields(pod.GetStatus()).String("status.machine"))
	}

	// Output:
	// deployment/web created
	// a pod is ready on m1
	// a pod is ready on m1
}

// A patch changes single fields, and keeps the others. This one sets a label of a machine.
func Example_patch() {
	socket, stop := rig.Temporary() // in your program, use client.DefaultSocket
	defer stop()

	cluster := client.New(socket)
	defer cluster.Close()
	ctx := context.Background()

	patch := &apiv1.Edit{
		Kind:      apiv1.EditKind_EDIT_KIND_PATCH,
		Key:       &apiv1.Key{Kind: "Machine", Name: "m1"},
		Fields:    api.Fields{"spec.labels.disk": api.Str("ssd")},
		MustExist: true,
	}
	if _, err := cluster.Apply(ctx, &apiv1.ApplyRequest{Edits: []*apiv1.Edit{patch}}); err != nil {
		log.Fatal(client.AsError(err))
	}

	machines, err := cluster.Get(ctx, &apiv1.GetRequest{Kind: "Machine"})
	if err != nil {
		log.Fatal(client.AsError(err))
	}
	for _, machine := range machines.GetObjects() {
		fmt.Println(client.KeyOf(machine.GetKey()), api.Fields(machine.GetFields()).String("spec.labels.disk"))
	}

	// Output:
	// machine/m1 ssd
}

// Decide by an error's code, since its message may change.
func ExampleIs() {
	socket, stop := rig.Temporary() // in your program, use client.DefaultSocket
	defer stop()

	cluster := client.New(socket)
	defer cluster.Close()

	_, err := cluster.Get(context.Background(), &apiv1.GetRequest{Kind: "Deployment", Namespace: "shop", Name: "web"})
	switch {
	case client.Is(err, api.NotFound):
		fmt.Println("not deployed yet")
	case err != nil:
		log.Fatal(client.AsError(err))
	default:
		fmt.Println("deployed")
	}

	// Output:
	// not deployed yet
}

// A program can select its peer as the peer command does. Fill the fields from your flags, and Env from os.Getenv(client.SocketEnv).
func ExampleSelection_Path() {
	for _, selection := range []client.Selection{{}, {Env: "/run/other.sock"}} {
		socket, err := selection.Path()
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(socket)
	}

	// Output:
	// /run/starling/peer.sock
	// /run/other.sock
}
