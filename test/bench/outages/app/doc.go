// Command app is the shop's application, and its backend. It retries nothing, and finishes its requests when it is asked to stop.
package main
