package apiv1

import "errors"

// maxBatched is the most lines that a reader accepts in one batch.
const maxBatched = 1 << 16

var errBatch = errors.New("a batch of lines is malformed")

// logSource has the fields that the lines of one source in a batch share.
type logSource struct {
	stream, machine, pod, container string
	resolves                        bool
}

// PackLines returns a message with some lines as its batch.
func PackLines(lines []*LogLine) *LogLine {
	size := 0
	for _, l := range lines {
		size += len(l.GetLine())
	}
	n := len(lines)
	b := &LogBatch{SourceOf: make([]uint32, n), TimesNs: make([]int64, n), Lengths: make([]uint32, n), Text: make([]byte, 0, size)}

	indexes := map[logSource]uint32{}
	for i, l := range lines {
		s := logSource{l.GetStream(), l.GetMachine(), l.GetPod(), l.GetContainer(), l.GetResolves()}
		index, known := indexes[s]
		if !known {
			index = uint32(len(b.Sources))
			indexes[s] = index
			b.Sources = append(b.Sources, &LogLine{Stream: s.stream, Machine: s.machine, Pod: s.pod, Container: s.container, Resolves: s.resolves})
		}

		b.SourceOf[i], b.TimesNs[i], b.Lengths[i] = index, l.GetTimeNs(), uint32(len(l.GetLine()))
		b.Text = append(b.Text, l.GetLine()...)
	}
	return &LogLine{Batch: b}
}

// Unpack returns the lines of a message's batch, which share its memory, or else the message itself.
func (m *LogLine) Unpack() ([]*LogLine, error) {
	b := m.GetBatch()
	if b == nil {
		return []*LogLine{m}, nil
	}
	n := len(b.Lengths)
	if n > maxBatched || len(b.SourceOf) != n || len(b.TimesNs) != n {
		return nil, errBatch
	}

	lines, memory, text := make([]*LogLine, n), make([]LogLine, n), b.Text
	for i, length := range b.Lengths {
		if int(b.SourceOf[i]) >= len(b.Sources) || int(length) > len(text) {
			return nil, errBatch
		}

		s := b.Sources[b.SourceOf[i]]
		memory[i] = LogLine{
			TimeNs: b.TimesNs[i], Line: text[:length:length],
			Stream: s.GetStream(), Machine: s.GetMachine(), Pod: s.GetPod(), Container: s.GetContainer(), Resolves: s.GetResolves(),
		}
		lines[i] = &memory[i]
		text = text[length:]
	}
	return lines, nil
}
