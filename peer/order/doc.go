// Package order records in which order the whole change sets of a project were written, such as its deploys and rollbacks. It is pure.
//
// Each such set adds an entry to a hidden object of the project. An entry follows those that its machine had, so a [Log] has one tip
// until sets are written concurrently, as in a partition. [Log.Contest] then names the sets that lose. The entry of the set that undoes
// them follows all tips, and so settles the log.
package order
