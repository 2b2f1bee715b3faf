// Package maintenance confirms that a switch of maintenance is in force. [Machine.Await] waits on one machine, and [Confirm] asks all.
package maintenance
