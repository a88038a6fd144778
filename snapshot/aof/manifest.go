package aof

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
)

// ManifestSuffix is the suffix of a manifest's file name.
const ManifestSuffix = ".manifest"

// maxManifest is the maximum size of a manifest, in bytes. A real manifest has only a few lines.
const maxManifest = 1 << 20

// ErrManifest means that a manifest is damaged. It is wrapped, with the line and a description.
var ErrManifest = errors.New("corrupt AOF manifest")

// ParseManifest reads a manifest, and returns the names of the files to load, in order: the base file, if there is one, and then the
// incremental files. There is at least one name. Each name refers to a file in the manifest's directory, and is never a path.
//
// Each line of a manifest has pairs of words, such as "file appendonly.aof.1.base.rdb seq 1 type b". The types are b for the base,
// i for an incremental file, and h for history: a file that a rewrite has replaced, and that is not loaded.
func ParseManifest(r io.Reader) ([]string, error) {
	text, err := io.ReadAll(io.LimitReader(r, maxManifest+1))
	if err != nil {
		return nil, err
	}
	if len(text) > maxManifest {
		return nil, fmt.Errorf("%w: it has more than %d bytes", ErrManifest, maxManifest)
	}
	m := manifest{listed: map[string]bool{}}
	number := 0
	for line := range strings.Lines(string(text)) {
		number++
		if err := m.addLine(line); err != nil {
			return nil, fmt.Errorf("%w, line %d: %w", ErrManifest, number, err)
		}
	}
	if len(m.listed) == 0 {
		return nil, fmt.Errorf("%w: it lists no file to load", ErrManifest)
	}
	return append(m.base, m.increments...), nil
}

// manifest holds the contents of the lines read so far.
type manifest struct {
	base, increments []string
	listed           map[string]bool // the names in base and increments
	sequence         int64           // sequence number of the last incremental file
}

func (m *manifest) addLine(line string) error {
	if !strings.HasSuffix(line, "\n") {
		return errors.New("it has no end")
	}
	if line[0] == '#' {
		return nil
	}
	values, err := pairs(line)
	if err != nil {
		return err
	}
	name, kind := values["file"], values["type"]
	sequence, err := strconv.ParseInt(values["seq"], 10, 64)
	switch {
	case name == "" || kind == "" || err != nil || sequence < 1:
		return errors.New("it needs a file, a type, and a seq above 0")
	case name == "." || name == ".." || strings.ContainsAny(name, "/\\\x00"):
		return fmt.Errorf("%.64q is not the name of a file in this directory", name)
	case kind == "h":
		return nil
	case m.listed[name]:
		return fmt.Errorf("%.64q comes twice", name)
	case kind == "b" && m.base != nil:
		return errors.New("there is a base file already")
	case kind == "b":
		m.base = []string{name}
	case kind == "i" && sequence <= m.sequence:
		return fmt.Errorf("seq %d comes after %d", sequence, m.sequence)
	case kind == "i":
		m.increments = append(m.increments, name)
		m.sequence = sequence
	default:
		return fmt.Errorf("there is no type %.8q", kind)
	}
	m.listed[name] = true
	return nil
}

// pairs parses a line of alternating names and values into a map. It converts the names to lower case.
func pairs(line string) (map[string]string, error) {
	values := map[string]string{}
	for line = strings.TrimLeft(line, spaces); line != ""; {
		name, rest, err := word(line)
		if err != nil {
			return nil, err
		}
		if rest == "" {
			return nil, fmt.Errorf("%.64q has no value", name)
		}
		values[strings.ToLower(name)], line, err = word(rest)
		if err != nil {
			return nil, err
		}
	}
	return values, nil
}

const spaces = " \t\r\n"

// word splits a line, which ends with a line feed, into its first word and the rest, without the spaces in between. Servers write
// a word with unusual bytes in double quotes, with escapes that are also valid in Go.
func word(line string) (first, rest string, err error) {
	end := strings.IndexAny(line, spaces)
	first = line[:end]
	if line[0] == '"' {
		quoted, err := strconv.QuotedPrefix(line)
		end = len(quoted)
		if err != nil || !strings.ContainsRune(spaces, rune(line[end])) {
			return "", "", fmt.Errorf("wrong quotes in %.64q", line)
		}
		first, _ = strconv.Unquote(quoted) // QuotedPrefix has checked it
	}
	return first, strings.TrimLeft(line[end:], spaces), nil
}
