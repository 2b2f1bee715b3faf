package codec

import (
	"errors"
	"fmt"
	"slices"

	"starling.dev/starling/api"
)

// Each kind has a test that calls these functions.

// Check returns an error for each field of a struct that a kind's table lacks, or has with another type. It skips the derived fields,
// which no table lists, and those at or below the unlisted paths.
func Check[T any](table api.Table, unlisted ...string) (err error) {
	recordOf[T]().types("", func(pattern string, t api.Type) {
		root, _, _ := api.Cut(pattern)
		i := slices.IndexFunc(table.Fields, func(f api.Field) bool { return api.Match(f.Path, pattern) })

		switch {
		case !slices.Contains([]string{"spec", "lifecycle", "status"}, root):
		case slices.ContainsFunc(unlisted, func(path string) bool { return api.Covers(path, pattern) }):
		case i < 0:
			err = errors.Join(err, fmt.Errorf("a %s has no field %s", table.Name, pattern))
		case !holds(t, table.Fields[i].Type):
			err = errors.Join(err, fmt.Errorf("%s of a %s has the type %s, not %s", pattern, table.Name, table.Fields[i].Type, t))
		}
	})
	return err
}

// CheckOwned returns an error for each field that a table gives to a loop, and that the struct of the loop's outputs lacks.
func CheckOwned[T any](table api.Table, loop string) (err error) {
	declared := map[string]bool{}
	recordOf[T]().types("", func(pattern string, _ api.Type) { declared[pattern] = true })

	for _, f := range table.Fields {
		if f.Owner == loop && !declared[f.Path] {
			err = errors.Join(err, fmt.Errorf("the outputs of the loop %s lack %s", loop, f.Path))
		}
	}
	return err
}

// holds reports whether a field of a struct can hold the values of a field of a table.
func holds(declared, actual api.Type) bool {
	return declared == actual || declared == api.TypeJSON || (declared == api.TypeInt && actual == api.TypePort)
}
