// Package routing holds the options of a site's routes as plain data. The kind Site reads them from a spec, and package filter applies
// them. Start reading at [Options].
package routing
