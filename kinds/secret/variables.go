package secret

// Variables is the name of the secret in which a Compose project stores its credentials, each under the name of its variable.
const Variables = "variables"

// Settings is the name of its value that has the project's other variables, unless a spec shows them.
const Settings = ".settings"
