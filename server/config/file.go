package config

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/parameter"
)

// ErrNotText means that a file contains a zero byte, or is too large to be a configuration file.
var ErrNotText = errors.New("it is not a configuration file")

var (
	errQuotes      = errors.New("Unbalanced quotes in configuration line")
	errUnknownFlag = errors.New("there is no such flag")
)

// maxFileBytes limits the size of one configuration file.
const maxFileBytes = 64 << 20

// maxSuggestions is the number of directives after which the Reader stops calling Suggest. Finding a suggestion is slow, and a file that
// was passed by mistake may have millions of lines.
const maxSuggestions = 1000

// Reader sets the parameters of a Config from a file and from flags, and remembers each directive. It continues after a mistake, so that
// Classify can report all mistakes. One goroutine uses it, before the server runs.
type Reader struct {
	// Suggest, if not nil, returns advice about an unknown name, or "". The name of a flag includes its dashes.
	Suggest func(name string) string

	config     *Config
	directives []*Directive
	seen       map[string]bool // the parameters that were set so far; Flags clears it
	open       []os.FileInfo   // the files that are being read; each includes the next
	cyclic     bool            // a file has included itself
}

// NewReader returns a Reader that changes c.
func (c *Config) NewReader() *Reader { return &Reader{config: c, seen: map[string]bool{}} }

// Load reads a configuration file without flags. It returns the error of Reader.File, or else the error of Report.Err.
func (c *Config) Load(path string) error {
	r := c.NewReader()
	if err := r.File(path); err != nil {
		return err
	}
	return r.Classify().Err()
}

// File reads a configuration file in the syntax of redis.conf. Each line is a parameter and its value, whose words are separated by spaces
// and quoted if necessary; lines that start with "#" are comments. File returns an error only if the file cannot be read, is not text, or
// includes itself. Classify reports mistakes in individual lines.
func (r *Reader) File(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // the file was only read
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if slices.ContainsFunc(r.open, func(other os.FileInfo) bool { return os.SameFile(info, other) }) {
		r.cyclic = true
		return fmt.Errorf("%s includes itself", path)
	}
	content, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	if err != nil {
		return err
	}
	text := command.PlainText(string(content))
	if len(content) > maxFileBytes || strings.IndexByte(text, 0) >= 0 {
		return fmt.Errorf("%s: %w", path, ErrNotText)
	}
	r.open = append(r.open, info)
	r.readLines(path+":", text)
	r.open = r.open[:len(r.open)-1]
	return nil
}

// readLines reads the text of a file. The Source of each directive is prefix, followed by the number of the line.
func (r *Reader) readLines(prefix, text string) {
	for n, line := range strings.Split(text, "\n") {
		r.readLine(prefix+strconv.Itoa(n+1), line)
	}
}

func (r *Reader) readLine(source, line string) {
	line = strings.TrimSpace(line)
	if line == "" || line[0] == '#' {
		return
	}
	d := &Directive{Source: source, Name: strings.Fields(line)[0]}
	r.directives = append(r.directives, d)
	words, ok := splitLine(line)
	if !ok || len(words) == 0 {
		d.markInvalid(errQuotes)
		return
	}
	d.Parameter, ok = r.config.Lookup(words[0])
	switch {
	case !ok:
		r.markUnknown(d, ErrUnknownParameter, "`redraft help parameters` lists the directives")
	case len(words) < 2:
		d.markInvalid(fmt.Errorf("%w; it needs a value", ErrUnknownParameter))
	default:
		r.set(d, words[1:])
	}
}

// markUnknown marks a directive whose name is unknown. The message is err followed by the result of Suggest, or by advice if there is no
// suggestion.
func (r *Reader) markUnknown(d *Directive, err error, advice string) {
	if r.Suggest != nil && len(r.directives) <= maxSuggestions {
		advice = cmp.Or(r.Suggest(d.Name), advice)
	}
	d.markInvalid(fmt.Errorf("%w; %s", err, advice))
}

// Flag is a flag of the command line.
type Flag struct {
	Name  string // without the dashes
	Value string // several words are separated by spaces
}

// Flags sets parameters from flags, which override the file. Repeated flags accumulate, as repeated lines do. They do not add to the lines
// of the file, unless the parameter is parameter.Partial.
func (r *Reader) Flags(flags []Flag) {
	clear(r.seen)
	for _, f := range flags {
		d := &Directive{Source: commandLine, Name: "--" + f.Name, Parameter: r.config.byName[f.Name]}
		r.directives = append(r.directives, d)
		switch {
		case d.Parameter == nil:
			r.markUnknown(d, errUnknownFlag, "`redraft --help` lists the common flags, and `redraft help parameters` all")
		case d.Parameter.Line != nil:
			r.set(d, flagWords(f.Value))
		default:
			r.set(d, []string{f.Value})
		}
	}
}

// flagWords splits the value of a flag. If the value is one word followed by a space, flagWords adds an empty second word, as in
// --rename-command KEYS "".
func flagWords(value string) []string {
	words := strings.Fields(value)
	if len(words) == 1 && strings.HasSuffix(value, " ") {
		words = append(words, "")
	}
	return words
}

// set checks the value of a directive, and stores it unless the parameter is a constant. Classify handles constants.
func (r *Reader) set(d *Directive, words []string) {
	c, p := r.config, d.Parameter
	d.written = strings.Join(words, " ")
	value := d.written
	switch {
	case p.Name == includeDirective:
		r.include(d, value)
		return
	case p.Name == loadModuleDirective:
		r.loadModule(d, words)
		return
	case p.Line != nil:
		value = p.Line(words)
		if r.seen[p.Name] && !p.Is(parameter.Partial) {
			value = c.Get(p.Name) + "\n" + value
		}
		d.overrides = !r.seen[p.Name] && p.Accepted == nil // lines of a refused directive never override, so each is reported
	case accumulates(p) && r.seen[p.Name] && value != "":
		value = strings.TrimSpace(c.Get(p.Name) + " " + value)
	default:
		d.overrides = true
	}
	d.overrides = d.overrides && !p.Is(parameter.Partial)
	r.seen[p.Name] = true
	var err error
	d.value, err = p.Parse(c.Get(p.Name), value)
	if err != nil {
		d.markInvalid(err)
	} else if p.Accepted == nil {
		c.store(p, d.value)
	}
}

// accumulates reports whether the words of several lines form one list.
func accumulates(p *parameter.Spec) bool {
	return p.Is(parameter.MultiArg) && !p.Is(parameter.LastWins)
}

// include reads a file, or all files that match a pattern, in the order of their names. A pattern need not match anything.
func (r *Reader) include(d *Directive, pattern string) {
	if !strings.ContainsAny(pattern, "*?[") {
		d.markInvalid(r.File(pattern))
		return
	}
	paths, err := matchingFiles(pattern)
	if len(paths) == 0 {
		d.Class = NoEffect
		d.Note = "no file matches the pattern"
	}
	for _, path := range paths {
		if !r.cyclic { // otherwise files that match each other's patterns would be read in every possible order
			err = errors.Join(err, r.File(path))
		}
	}
	d.markInvalid(err)
}

// matchingFiles expands a pattern as glob(3) does for Redis: [! begins a negated class, and a wildcard does not match a leading dot. A
// directory that cannot be read is an error, because a file in it may set a password.
func matchingFiles(pattern string) ([]string, error) {
	if _, err := os.ReadDir(filepath.Dir(pattern)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	hidden := func(path string) bool { return strings.HasPrefix(filepath.Base(path), ".") }
	paths, err := filepath.Glob(strings.ReplaceAll(pattern, "[!", "[^"))
	return slices.DeleteFunc(paths, func(path string) bool { return hidden(path) && !hidden(pattern) }), err
}

// splitLine splits a line of the file into words. Redis has the same rules for the file and for inline commands.
func splitLine(line string) ([]string, bool) {
	split, ok := command.SplitLine([]byte(line))
	words := make([]string, len(split))
	for i, w := range split {
		words[i] = string(w)
	}
	return words, ok
}
