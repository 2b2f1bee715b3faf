// Package record decides what a machine may do with the data of a volume. It does no I/O.
//
// The right to write passes from disk to disk. The old home records that it has given the volume away before
// it tells other machines. So two machines never write to one generation, whatever their logs say.
//
// The caller must store a [Record] durably before it acts on the result of a method. Start with [Record.Hold].
package record
