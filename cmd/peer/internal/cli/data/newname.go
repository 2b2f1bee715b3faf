package data

import (
	"context"
	"errors"

	"starling.dev/starling/client/volumes"
)

// newName is the flag --as. It refuses an empty value, as of a variable that is not set, with which the live data would be replaced.
type newName string

// Set implements [pflag.Value].
func (n *newName) Set(name string) error {
	if name == "" {
		return errors.New("the new volume needs a name")
	}
	*n = newName(name)
	return nil
}

// String implements [pflag.Value].
func (n *newName) String() string { return string(*n) }

// Type implements [pflag.Value].
func (n *newName) Type() string { return "string" }

// recover lets a volume continue from some data, or with a name, a new one.
func (n *newName) recover(v volumes.Volume, ctx context.Context, data string) error {
	if *n == "" {
		return v.Recover(ctx, data)
	}
	return v.RecoverAs(ctx, data, string(*n))
}
