package mirror

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"slices"
)

// Package gob writes the messages, but does not read them: it has no limits, and allocates for whatever count a message announces.
// The decoder here knows the fields of each message by their position, and skips gob's definitions of types. So the fields of File,
// Hole, Stamp, wanted and patch are part of the stream's format, in their order.

const (
	// maxDefinitions bounds the definitions of types before one message, and maxDefinition the bytes of each.
	maxDefinitions, maxDefinition = 16, 1 << 10
	// maxText bounds a path, a link, and the name or value of an attribute, in bytes. It is the kernel's limit for the last.
	maxText = 64 << 10
	// holeCost is the memory for a hole, and attributeCost that for an attribute beside its text, in bytes.
	holeCost, attributeCost = 16, 64
	// attributesPerFile is the average number of attributes that a list has room for, beside all the text that a scan admits.
	attributesPerFile = 4
)

var errListTooLarge = errors.New("the paths, extended attributes and holes of the files need more memory than this machine can spare")

// decoder reads messages from a machine that may lie. Beside one buffer, it allocates only for bytes that have arrived, and no more
// than an honest volume needs. After an error, its methods read nothing more.
type decoder struct {
	in *bufio.Reader
	// left is the number of unread bytes of the current message.
	left uint64
	// budget is the memory that the text, attributes and holes of a list may still take, in bytes.
	budget int
	// buf holds the result of the last call of take.
	buf []byte
	// err is the first error. It is io.EOF only if the stream has ended between two messages.
	err error
}

func newDecoder(r io.Reader) *decoder { return &decoder{in: bufio.NewReader(r)} }

func (d *decoder) fail(err error) {
	if d.err == nil {
		d.err = err
	}
}

func (d *decoder) invalid(what string) {
	d.fail(fmt.Errorf("the other machine sent an invalid message: %s", what))
}

// consume counts n bytes of the current message as read, and reports whether they may be read.
func (d *decoder) consume(n int) bool {
	if uint64(n) > d.left {
		d.invalid("it ends too early")
		return false
	}
	d.left -= uint64(n)
	return d.err == nil
}

// failRead records the error of a read within a message, which may be nil.
func (d *decoder) failRead(err error) {
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	d.fail(err)
}

func (d *decoder) byte() byte {
	if !d.consume(1) {
		return 0
	}
	b, err := d.in.ReadByte()
	d.failRead(err)
	return b
}

// take returns the next n bytes. They are valid until the next call.
func (d *decoder) take(n int) []byte {
	if !d.consume(n) {
		return nil
	}
	d.buf = slices.Grow(d.buf[:0], n)[:n]
	_, err := io.ReadFull(d.in, d.buf)
	d.failRead(err)
	return d.buf
}

// maxNumber is the length of the longest number, in bytes.
const maxNumber = 9

// uint reads a number: one byte below 128, or else the negated count of the bytes that follow. It returns 0 after an error.
func (d *decoder) uint() (n uint64) {
	first := d.byte()
	if first < 0x80 {
		return uint64(first)
	}

	length := 0x100 - int(first)
	if length >= maxNumber {
		d.invalid("a number is too large")
	}
	for range length {
		n = n<<8 | uint64(d.byte())
	}
	if d.err != nil {
		return 0
	}
	return n
}

// int reads a number whose lowest bit is its sign.
func (d *decoder) int() int64 {
	n := d.uint()
	return int64(n>>1) ^ -int64(n&1)
}

// count reads the length of a slice, a map or a string.
func (d *decoder) count(most int) int {
	n := d.uint()
	if n > uint64(most) {
		d.invalid("a part of it is too long")
		return 0
	}
	return int(n)
}

// fields reads a struct. It calls field with the position of each field that is present, which must read the value.
func (d *decoder) fields(count int, field func(position int)) {
	for position := -1; ; {
		delta := d.count(count - 1 - position)
		if delta == 0 {
			return
		}
		position += delta
		field(position)
	}
}

// message reads the next message, whose value the function must read.
func (d *decoder) message(value func()) error {
	if d.err == nil {
		_, d.err = d.in.Peek(1)
	}
	for definitions := 0; d.begin() < 0; definitions++ {
		if definitions == maxDefinitions || d.left > maxDefinition {
			d.invalid("it defines too many types")
			break
		}
		d.take(int(d.left))
	}

	value()
	if d.left > 0 {
		d.invalid("it is too long")
	}
	return d.err
}

// begin reads the length of a message, and returns the ID of its type. That is negative if the message defines the type.
func (d *decoder) begin() int64 {
	d.left = maxNumber
	d.left = d.uint()
	return d.int()
}

// spend takes memory from the budget of a list.
func (d *decoder) spend(bytes int) {
	d.budget -= bytes
	if d.budget < 0 {
		d.fail(errListTooLarge)
	}
}

func (d *decoder) text() string {
	n := d.count(maxText)
	d.spend(n)
	return string(d.take(n))
}

// files reads a list with a limited number of files.
func (d *decoder) files(most int) (files []File, err error) {
	d.budget = textPerList + most*(textPerFile+attributesPerFile*attributeCost)
	err = d.message(func() {
		d.count(0) // it precedes a value that is no struct
		n := d.uint()
		if n > uint64(most) {
			d.fail(errTooMany)
		}
		for ; n > 0 && d.err == nil; n-- {
			files = append(files, d.file())
		}
	})
	return files, err
}

func (d *decoder) file() (f File) {
	d.fields(14, func(position int) {
		switch position {
		case 0:
			f.Path = d.text()
		case 1:
			f.Mode = uint32(d.uint())
		case 2:
			f.UID = uint32(d.uint())
		case 3:
			f.GID = uint32(d.uint())
		case 4:
			f.Size = d.int()
		case 5:
			f.Modified = d.int()
		case 6:
			f.Used = d.int()
		case 7:
			f.Holes = d.holes()
		case 8:
			f.Link = d.text()
		case 9:
			f.Attrs = d.attributes()
		case 10:
			f.Stamp = d.stamp()
		case 11:
			f.Fresh = d.uint() != 0
		case 12:
			f.Base = d.stamp()
		case 13:
			f.Changes = d.holes()
		}
	})
	if f.Path == "" || f.kind() == 0 {
		d.invalid("a file has no path or no type")
	}
	return f
}

func (d *decoder) holes() (holes []Hole) {
	for n := d.uint(); n > 0 && d.err == nil; n-- {
		var ends [2]int64
		d.fields(2, func(position int) { ends[position] = d.int() })
		if ends[0] < 0 || ends[1] <= ends[0] {
			d.invalid("a hole is empty")
		}
		d.spend(holeCost)
		holes = append(holes, Hole{ends[0], ends[1]})
	}
	return holes
}

func (d *decoder) attributes() (attrs map[string]string) {
	for n := d.uint(); n > 0 && d.err == nil; n-- {
		if attrs == nil {
			attrs = map[string]string{}
		}
		d.spend(attributeCost)
		name := d.text()
		attrs[name] = d.text()
	}
	return attrs
}

func (d *decoder) stamp() (s Stamp) {
	d.fields(2, func(position int) {
		if position == 0 {
			s.Inode = d.uint()
		} else {
			s.Changed = d.int()
		}
	})
	return s
}

// wanted reads the answer to a list with a number of files.
func (d *decoder) wanted(files int) (w wanted, err error) {
	err = d.message(func() {
		d.fields(3, func(position int) {
			switch position {
			case 0:
				w.Files = d.indexes(files)
			case 1:
				w.Seed = d.uint()
			case 2:
				w.Patchable = d.indexes(files)
			}
		})
	})
	return w, err
}

func (d *decoder) indexes(most int) (list []int) {
	for n := d.count(most); n > 0 && d.err == nil; n-- {
		list = append(list, int(d.int()))
	}
	return list
}

// hashes reads the hashes of a segment. They are valid until the next message is read.
func (d *decoder) hashes() (list []byte, err error) {
	err = d.message(func() {
		d.count(0) // it precedes a value that is no struct
		list = d.take(d.count(segment / block * hashSize))
	})
	return list, err
}

// patch reads a patch. Its data is valid until the next message is read.
func (d *decoder) patch() (p patch, err error) {
	err = d.message(func() {
		d.fields(5, func(position int) {
			switch position {
			case 0:
				p.File = int(d.int())
			case 1:
				p.At = d.int()
			case 2:
				p.Data = d.take(d.count(segment))
			case 3:
				p.Vanished = d.uint() != 0
			case 4:
				p.End = d.uint() != 0
			}
		})
	})
	return p, err
}
