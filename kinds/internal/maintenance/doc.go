// Package maintenance has the fields by which machines, deployments, pods and volumes agree on drains and shutdowns.
//
// A pod is displaced if it should leave a machine that works. A turn is its deployment's permission for that move.
// A pod is tied to the machine whose directory it writes to. A drain parks such a pod: it stops, and keeps its place.
package maintenance
