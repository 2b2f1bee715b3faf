// Package loops connects the core with the programs that are attached as custom loops. Start reading at [Sessions].
package loops
