package usage

// Line is a parsed usage line.
type Line struct {
	Args   []*Argument
	Syntax string // the line without annotations, with single spaces
}

// Parse parses a usage line. The error contains the column.
func Parse(line string) (Line, error) {
	s := scanner{line: line}
	alts, _, err := s.sequence(0, 0)
	if err != nil {
		return Line{}, err
	}
	row := alts[0]
	u := Line{Syntax: written(row)}
	whole := node{alts: alts}
	if err := whole.fold(); err != nil {
		return Line{}, err
	}
	u.Args = arguments(whole.alts[0])
	return u, nil
}

// fold removes the groups with "..." from a group and from everything in it, and marks what they repeat.
func (n *node) fold() error {
	choice := n.choice()
	for i, row := range n.alts {
		out := row[:0] // safe to reuse row: out never gets longer than the part of row that has been read
		for j, r := range row {
			if !r.repeat {
				if err := r.fold(); err != nil {
					return err
				}
				out = append(out, r)
				continue
			}
			repeatedText := writtenAll(r.alts)
			k := len(out) - 1
			switch {
			case len(r.alts) == 1 && endsWith(out, repeatedText, len(r.alts[0])):
				out = repeated(out, len(r.alts[0]))
			case k >= 0 && out[k].written == "<"+repeatedText+">" && !out[k].multiple:
				out[k].multiple = true
			case repeatedText == choice && n.open != 0 && i == len(n.alts)-1 && j == len(row)-1:
				n.multiple = true
			default:
				return &usageError{r.at, r.written + " does not repeat what is before it"}
			}
		}
		n.alts[i] = out
	}
	return nil
}

// choice returns the text of a group's alternatives, omitting a final "[x ...]" group in the last alternative. That final group repeats the
// whole choice if it contains the same text.
func (n *node) choice() string {
	if len(n.alts) == 0 {
		return ""
	}
	alts := append([][]node(nil), n.alts...)
	last := len(alts) - 1
	if end := len(alts[last]) - 1; end > 0 && alts[last][end].repeat {
		alts[last] = alts[last][:end]
	}
	return writtenAll(alts)
}

// endsWith reports whether the last k nodes of a row have the given text and are not marked as repeated yet.
func endsWith(row []node, text string, k int) bool {
	if k > len(row) {
		return false
	}
	end := row[len(row)-k:]
	for _, n := range end {
		if n.multiple {
			return false
		}
	}
	return written(end) == text
}

// repeated marks the last k nodes of a row as repeated. Several nodes are combined into one. A token at their beginning
// is repeated with them.
func repeated(row []node, k int) []node {
	at := len(row) - k
	if k == 1 {
		row[at].multiple = true
		return row
	}
	run := node{open: '*', alts: [][]node{append([]node(nil), row[at:]...)}, multiple: true}
	run.at = row[at].at
	run.written = written(row[at:])
	return append(row[:at], run)
}
