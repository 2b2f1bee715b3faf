package compose_test

import (
	"context"
	"fmt"
	"log"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/compose"
	"starling.dev/starling/test/rig"
)

// This example converts a Compose file. It needs no cluster. To read files from a disk, call Read with Options.Files.
func ExampleReadText() {
	const file = `
services:
  web:
    image: localhost/hello:${VERSION}
    deploy: {replicas: 2}
    logging: {driver: syslog}
`
	project, err := compose.ReadText(context.Background(), file, "VERSION=2", compose.Options{Name: "shop"})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(project.Keys())

	web := project.Services["web"]
	spec := project.Objects[web.Workload]
	fmt.Println(spec.Int("spec.replicas"), "replicas of", spec.String(web.Container+".image"))

	for _, setting := range project.Omitted {
		fmt.Println("left out:", setting)
	}

	// Output:
	// [deployment/shop/web service/shop/web]
	// 2 replicas of localhost/hello:2
	// left out: services.web.logging.driver: it has no counterpart
}

// This example applies two versions of a project. The second lacks a service, so its objects are deleted.
func ExampleProject_Track() {
	socket, stop := rig.Temporary() // in your program, use client.DefaultSocket
	defer stop()

	cluster := client.New(socket)
	defer cluster.Close()
	ctx := context.Background()

	for _, file := range []string{
		`services: {web: {image: "localhost/hello:1"}, worker: {image: "localhost/hello:1"}}`,
		`services: {web: {image: "localhost/hello:1"}}`,
	} {
		project, err := compose.ReadText(ctx, file, "", compose.Options{Name: "shop"})
		if err != nil {
			log.Fatal(err)
		}
		const prune = true
		gone, err := project.Track(ctx, cluster, prune)
		if err != nil {
			log.Fatal(client.AsError(err))
		}

		var edits []*apiv1.Edit
		for _, key := range project.Keys() {
			edits = append(edits, &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_APPLY, Key: client.KeyTo(key), Fields: project.Objects[key]})
		}
		for _, key := range gone {
			edits = append(edits, &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_DELETE, Key: client.KeyTo(key)})
		}

		applied, err := cluster.Apply(ctx, &apiv1.ApplyRequest{Edits: edits})
		if err != nil {
			log.Fatal(client.AsError(err))
		}
		for _, outcome := range applied.GetOutcomes() {
			fmt.Println(client.KeyOf(outcome.GetKey()), outcome.GetResult())
		}
	}

	// Output:
	// config/shop/compose-objects created
	// deployment/shop/web created
	// deployment/shop/worker created
	// service/shop/web created
	// service/shop/worker created
	// config/shop/compose-objects changed
	// deployment/shop/web unchanged
	// service/shop/web unchanged
	// deployment/shop/worker deleted
	// service/shop/worker deleted
}
