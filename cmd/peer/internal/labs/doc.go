// Package labs has the commands for trying Starling on one computer: lab, sim and demo-image. They need Linux.
package labs
