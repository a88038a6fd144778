package document

import "slices"

// streamJSON passes the text that AppendJSON would produce to emit, in short pieces. Each piece is valid only until emit returns.
func (n Node) streamJSON(emit func([]byte)) {
	s := textStream{emit: emit}
	s.value(n)
	s.flush()
}

// A textStream writes the text of a large value, using only a small buffer.
type textStream struct {
	emit func([]byte)
	text []byte // not emitted yet
}

func (s *textStream) flush() {
	s.emit(s.text)
	s.text = s.text[:0]
}

func (s *textStream) value(n Node) {
	switch {
	case n.tree != nil:
		s.container(n)
	case n.Kind() == String && len(n.packed) > maxPacked:
		s.longString(n.Text())
	default:
		s.text = n.AppendJSON(s.text)
	}
	if len(s.text) > maxPacked {
		s.flush()
	}
}

func (s *textStream) container(n Node) {
	s.text = append(s.text, n.tag())
	separator := ""
	for e := range n.ordered {
		s.text = append(s.text, separator...)
		separator = ","
		if e.name.packed != nil {
			s.value(e.name)
			s.text = append(s.text, ':')
		}
		s.value(e.value)
	}
	s.text = append(s.text, closing(n.tag()))
}

func (s *textStream) longString(text []byte) {
	s.text = append(s.text, '"')
	s.flush()
	for piece := range slices.Chunk(text, maxPacked) {
		s.text = appendQuoted(s.text[:0], piece)
		s.emit(s.text[1 : len(s.text)-1]) // without the quotes
	}
	s.text = append(s.text[:0], '"')
}
