// Package clusterlogs gets the output of pods from the machines that have it, and confines the lines that members send. [Single] reads
// one container, and [Merged] the selected pods of all machines.
package clusterlogs
