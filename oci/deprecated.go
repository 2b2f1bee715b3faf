package oci

import "starling.dev/starling/oci/imagestore"

// Image is the former name of [imagestore.Image].
//
// Deprecated: Use [imagestore.Image].
type Image = imagestore.Image

// Images is the former name of [imagestore.Store].
//
// Deprecated: Use [imagestore.Store].
type Images = imagestore.Store

// Need is the former name of [imagestore.Need].
//
// Deprecated: Use [imagestore.Need].
type Need = imagestore.Need

// Needed is the former name of [imagestore.Needed].
//
// Deprecated: Use [imagestore.Needed].
type Needed = imagestore.Needed

// ListenOverflows returns one of the container's TCP counters.
//
// Deprecated: Use [Running.TCPCounters].
func (c Running) ListenOverflows() uint64 { return c.TCPCounters().ListenOverflows }

// RepeatedSYNs returns one of the container's TCP counters.
//
// Deprecated: Use [Running.TCPCounters].
func (c Running) RepeatedSYNs() uint64 { return c.TCPCounters().RepeatedSYNs }
