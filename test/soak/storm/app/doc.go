// Command app runs in every container of the storm. It stays connected to the witness, which so knows who runs, and when.
package main
