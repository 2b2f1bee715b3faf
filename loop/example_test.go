package loop_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/loop"
	"starling.dev/starling/test/rig"
)

// This loop announces each pod to a directory before its containers start, and withdraws it after they have stopped.
func ExampleRun() {
	socket, stop := rig.Temporary() // in your program, leave Config.Socket empty
	defer stop()

	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	go func() {
		createAndDeletePod(ctx, socket) // as a user would
		cancel()
	}()

	// A step may be called again for the same object, so real ones must be idempotent.
	announce := loop.Step{
		Name:       "announce",
		Kind:       "Pod",
		Requires:   []string{"admit"},
		RequiredBy: []string{"container"},
		Reads:      []string{"spec.labels.team"},
		Do: func(_ context.Context, c loop.Call) (loop.Fields, error) {
			fmt.Println("announce", c.Object, "of team", c.Fields.String("spec.labels.team"), "on", c.Machine)
			return nil, nil
		},
		Undo: func(_ context.Context, c loop.Call) error {
			fmt.Println("withdraw", c.Object)
			return nil
		},
	}

	directory := loop.Loop{Name: "directory", Steps: []loop.Step{announce}}
	if err := loop.Run(ctx, loop.Config{Socket: socket, Loop: directory, Logger: slog.Default()}); err != nil {
		log.Fatal(err)
	}

	// Output:
	// announce pod/web of team shop on m1
	// withdraw pod/web
}

// A step refuses an object with a Failure. With Wait, it runs again only when a field that it reads changes.
// Its function needs no peer, so a test can call it with a Call of its own.
func ExampleFailure() {
	check := func(_ context.Context, c loop.Call) (loop.Fields, error) {
		for _, name := range c.Fields.Keys("spec.containers") {
			image := c.Fields.String(api.Join("spec", "containers", name, "image"))
			if strings.HasSuffix(image, ":latest") {
				message := fmt.Sprintf("container %s has the tag latest; name a version", name)
				return nil, &loop.Failure{Code: "FloatingTag", Message: message, Wait: true}
			}
		}
		return nil, nil
	}

	for _, image := range []string{"localhost/hello:1", "localhost/hello:latest"} {
		_, err := check(context.Background(), loop.Call{Fields: loop.Fields{"spec.containers.app.image": api.Str(image)}})
		fmt.Println(err)
	}

	// Output:
	// <nil>
	// container app has the tag latest; name a version
}

// createAndDeletePod takes a pod through its life, once the loop has declared its step.
func createAndDeletePod(ctx context.Context, socket string) {
	cluster := client.New(socket)
	defer cluster.Close()
	await(ctx, cluster, &apiv1.Key{Kind: "Step", Name: "directory-announce"}, "converged")

	web := &apiv1.Key{Kind: "Pod", Namespace: "default", Name: "web"}
	spec := api.Fields{"spec.labels.team": api.Str("shop"), "spec.containers.app.image": api.Str("localhost/hello:1")}
	apply(ctx, cluster, &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_APPLY, Key: web, Fields: spec})
	await(ctx, cluster, web, "converged")

	apply(ctx, cluster, &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_DELETE, Key: web})
	await(ctx, cluster, web, "deleted")
}

func apply(ctx context.Context, cluster *client.Client, edit *apiv1.Edit) {
	if _, err := cluster.Apply(ctx, &apiv1.ApplyRequest{Edits: []*apiv1.Edit{edit}}); err != nil {
		log.Fatal(err)
	}
}

func await(ctx context.Context, cluster *client.Client, key *apiv1.Key, condition string) {
	states, err := cluster.Watch(ctx, &apiv1.WatchRequest{Kind: key.GetKind(), Namespace: key.GetNamespace(), Name: key.GetName()})
	if err != nil {
		log.Fatal(err)
	}
	defer states.Close()

	for states.Receive() {
		met, err := client.Holds(states.Msg(), condition)
		if err != nil {
			log.Fatal(err)
		}
		if met {
			return
		}
	}
	log.Fatalf("%s is not %s: %v", client.KeyOf(key), condition, states.Err())
}
