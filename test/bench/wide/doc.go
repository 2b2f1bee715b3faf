// Package wide times every feature through the command, the API and the dashboard, at a usual size and at ten times that.
//
// A scene is a lab with inputs of one sort, and a probe is one thing that a person does there. scenes.go lists both: start reading
// there, and add a line for each new feature. inputs.go makes up the inputs, stage.go runs a scene, doors.go performs a probe,
// and table.go ranks the results. ../README.md has the method.
package wide
