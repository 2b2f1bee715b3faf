package web

import apiv1 "starling.dev/starling/api/v1"

// Input describes objects in one of three ways.
type Input struct {
	// Text holds specs as YAML.
	Text    string   `json:"text"`
	App     *App     `json:"app"`
	Compose *Compose `json:"compose"`
}

// App is the form for a new app. Image and Name are required.
type App struct {
	Image   string `json:"image"`
	Name    string `json:"name"`
	Project string `json:"project"`
	Port    int    `json:"port"`
	// Host is the name at which a site serves the port, or * for all names. With an Email, the site gets a certificate.
	Host  string `json:"host"`
	Email string `json:"email"`
	// Variables has lines of the form NAME=VALUE.
	Variables string `json:"variables"`
	// Volume is a path in the container.
	Volume string `json:"volume"`
}

// Compose is a pasted Compose file with its .env. The other fields are the flags of `peer apply`.
type Compose struct {
	Text string `json:"text"`
	Env  string `json:"env"`

	Project  string   `json:"project"`
	Profiles []string `json:"profiles"`
	Without  []string `json:"without"`
	Prune    bool     `json:"prune"`
}

// Translation is the meaning of an [Input].
type Translation struct {
	Edits []*apiv1.Edit
	// Omitted lists the settings that have no effect, and Notes other things that the person should know.
	Omitted, Notes []string
	// Locate adds the places in the input to an error of the peer.
	Locate func(error) error
}
