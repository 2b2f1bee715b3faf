// Package random provides the random numbers of a simulation, also the extreme ones that hostile machines send.
package random
