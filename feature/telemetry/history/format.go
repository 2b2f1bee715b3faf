package history

import (
	"encoding/binary"
	"hash/crc32"
	"io"
	"math"
	"math/bits"
	"slices"
)

// A file is a row of records. Numbers of a fixed size are little-endian, and the others are unsigned varints.
//
//	record: length (4 bytes), CRC-32 (4 bytes), entries
//	entry:  length, name of the track, length, points
//	point:  slot, a bit for each total that is not zero, seconds (float32), those totals (float32)

const (
	headerSize = 8
	// maxRecord limits the entries of a record, in bytes.
	maxRecord = 256 << 10
)

// name returns the name of a track in the files.
func (t Track) name() string {
	return string([]byte{byte(t.Part)}) + t.Of.Kind + "/" + t.Of.Namespace + "/" + t.Of.Name
}

func appendPoint(to []byte, slot int64, p Point) []byte {
	var present uint64
	for i, total := range p.Totals {
		if total != 0 {
			present |= 1 << i
		}
	}

	to = binary.AppendUvarint(to, uint64(slot))
	to = binary.AppendUvarint(to, present)
	to = appendFloat(to, p.Seconds)
	for _, total := range p.Totals {
		if total != 0 {
			to = appendFloat(to, total)
		}
	}
	return to
}

func appendFloat(to []byte, f float64) []byte {
	return binary.LittleEndian.AppendUint32(to, math.Float32bits(float32(f)))
}

// eachPoint visits points up to the first invalid one. visit must not keep the totals.
func eachPoint(data []byte, visit func(slot int64, p Point)) {
	next := func() float64 {
		f := math.Float32frombits(binary.LittleEndian.Uint32(data))
		data = data[4:]
		if f >= 0 && f <= math.MaxFloat32 { // also false for NaN
			return float64(f)
		}
		return 0
	}

	var totals [maxTotals]float64
	for {
		slot, n := binary.Uvarint(data)
		if n <= 0 {
			return
		}
		present, m := binary.Uvarint(data[n:])
		if m <= 0 || bits.Len64(present) > maxTotals || len(data[n+m:]) < 4*(1+bits.OnesCount64(present)) {
			return
		}

		data = data[n+m:]
		p := Point{Seconds: next(), Totals: totals[:bits.Len64(present)]}
		clear(p.Totals)
		for i := range p.Totals {
			if present&(1<<i) != 0 {
				p.Totals[i] = next()
			}
		}
		visit(int64(slot), p)
	}
}

func appendEntry(to []byte, name string, points []byte) []byte {
	to = append(binary.AppendUvarint(to, uint64(len(name))), name...)
	return append(binary.AppendUvarint(to, uint64(len(points))), points...)
}

// cutField returns the bytes that follow a length, and the rest. ok is false if there are too few.
func cutField(data []byte) (field, rest []byte, ok bool) {
	length, n := binary.Uvarint(data)
	if n <= 0 || length > uint64(len(data)-n) {
		return nil, nil, false
	}
	return data[n : n+int(length)], data[n+int(length):], true
}

// seal fills in the header at the beginning of a record.
func seal(record []byte) {
	entries := record[headerSize:]
	binary.LittleEndian.PutUint32(record, uint32(len(entries)))
	binary.LittleEndian.PutUint32(record[4:], crc32.ChecksumIEEE(entries))
}

// eachEntry visits the entries of a file. It skips damaged records, and ends at one that is cut short. visit must keep nothing.
func eachEntry(file io.Reader, visit func(name, points []byte)) {
	var header [headerSize]byte
	var buffer []byte
	for {
		_, err := io.ReadFull(file, header[:])
		length := binary.LittleEndian.Uint32(header[:])
		if err != nil || length == 0 || length > maxRecord {
			return
		}

		buffer = slices.Grow(buffer[:0], int(length))[:length]
		if _, err := io.ReadFull(file, buffer); err != nil {
			return
		}
		if crc32.ChecksumIEEE(buffer) == binary.LittleEndian.Uint32(header[4:]) {
			splitEntries(buffer, visit)
		}
	}
}

func splitEntries(data []byte, visit func(name, points []byte)) {
	for {
		name, rest, named := cutField(data)
		points, rest, complete := cutField(rest)
		if !named || !complete {
			return
		}
		visit(name, points)
		data = rest
	}
}
