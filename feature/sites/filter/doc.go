// Package filter applies the options of a route to its requests, in one fixed order. Start reading at [Filters.Serve].
package filter
