package xlat

// Out receives the packets that translations emit, in order. It reuses its buffers. Only one
// goroutine may use it at a time.
type Out struct {
	headroom, size int
	bufs           [][]byte // the first n are in use, cut to their packet's end
	n              int
	id             uint16 // the next IPv4 identification
}

// NewOut returns an Out that leaves headroom bytes free before each packet. Each buffer has room
// for a packet of size bytes; a larger packet gets a larger buffer. seed is the start of the
// counter for IPv4 identifications.
func NewOut(headroom, size int, seed uint16) *Out {
	return &Out{headroom: headroom, size: size, id: seed}
}

// Reset removes all packets. Their buffers are reused, so slices of them become invalid.
func (o *Out) Reset() { o.n = 0 }

// Len returns the number of packets emitted since the last Reset.
func (o *Out) Len() int { return o.n }

// Packet returns the i-th packet. It is valid until the next Reset.
func (o *Out) Packet(i int) []byte { return o.bufs[i][o.headroom:] }

// Buffers returns the packets with their headroom, as drivers need them. The caller may change the
// slices' lengths and order. Reset reclaims all of them.
func (o *Out) Buffers() [][]byte { return o.bufs[:o.n] }

// alloc appends a packet of n bytes with undefined content.
func (o *Out) alloc(n int) []byte {
	need := o.headroom + n
	if o.n == len(o.bufs) {
		o.bufs = append(o.bufs, make([]byte, max(need, o.headroom+o.size)))
	}
	b := o.bufs[o.n]
	if cap(b) < need {
		b = make([]byte, need)
	}
	b = b[:need]
	o.bufs[o.n] = b
	o.n++
	return b[o.headroom:]
}

// trim truncates the last packet to n bytes.
func (o *Out) trim(n int) { o.bufs[o.n-1] = o.bufs[o.n-1][:o.headroom+n] }

// drop removes the last packet.
func (o *Out) drop() { o.n-- }

// nextID returns the next IPv4 identification.
func (o *Out) nextID() uint16 {
	o.id++
	return o.id
}
