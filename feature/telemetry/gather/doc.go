// Package gather takes measurements on request. [Local] answers for this machine, and [Cluster] asks all machines. Package telemetry
// combines their answers.
package gather
