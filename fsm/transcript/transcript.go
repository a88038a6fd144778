// Package transcript parses and formats transcripts: tests that consist of commands and their complete replies as text. The
// same files are run on a Machine, through a server, on a cluster that changes its leader during the run, and on redis-server,
// which proves that the expected replies are right.
//
//	# a comment
//	> SET key "a \x00 value" EX 10
//	+OK
//	advance 20ms
//	> GET key
//	_
//
// A reply has the format of reply.Recorder. It ends at the next command, advance, comment or empty line. Words are separated by
// spaces; a word in double quotes is a Go string.
package transcript

import (
	"bufio"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
)

// Step is a command with its expected reply, an advance of the clock, or a comment or blank line.
type Step struct {
	Line    int           // line number in its file, starting at 1
	Text    string        // for a comment or a blank line
	Args    []string      // for a command
	Want    string        // its reply, each line ended by a newline
	Advance time.Duration // how much time passes, if the step is neither text nor a command
}

// Parse parses a transcript.
func Parse(in io.Reader) ([]Step, error) {
	var steps []Step
	sc := bufio.NewScanner(in)
	for n := 1; sc.Scan(); n++ {
		line := sc.Text()
		isComment := strings.HasPrefix(line, "#") && line != "#t" && line != "#f" // these two are booleans
		switch {
		case line == "" || isComment:
			steps = append(steps, Step{Line: n, Text: line})
		case strings.HasPrefix(line, "> "):
			args, err := split(line[2:])
			if err != nil {
				return nil, fmt.Errorf("line %d: %w", n, err)
			}
			steps = append(steps, Step{Line: n, Args: args})
		case strings.HasPrefix(line, "advance "):
			d, err := time.ParseDuration(line[len("advance "):])
			if err != nil {
				return nil, fmt.Errorf("line %d: %w", n, err)
			}
			steps = append(steps, Step{Line: n, Advance: d})
		case len(steps) > 0 && steps[len(steps)-1].Args != nil:
			steps[len(steps)-1].Want += line + "\n"
		default:
			return nil, fmt.Errorf("line %d: a reply without a command: %q", n, line)
		}
	}
	return steps, sc.Err()
}

// split splits a command line into words.
func split(line string) ([]string, error) {
	var args []string
	for line = strings.TrimLeft(line, " "); line != ""; line = strings.TrimLeft(line, " ") {
		word, rest, _ := strings.Cut(line, " ")
		if line[0] == '"' {
			quoted, err := strconv.QuotedPrefix(line)
			if err != nil {
				return nil, err
			}
			rest = line[len(quoted):]
			word, err = strconv.Unquote(quoted)
			if err != nil {
				return nil, err
			}
		}
		args = append(args, word)
		line = rest
	}
	if len(args) == 0 {
		return nil, fmt.Errorf("no command")
	}
	return args, nil
}

// Format returns steps in the format that Parse reads.
func Format(steps []Step) string {
	var b strings.Builder
	for _, s := range steps {
		switch {
		case s.Args != nil:
			b.WriteByte('>')
			for _, a := range s.Args {
				b.WriteByte(' ')
				b.WriteString(quote(a))
			}
			b.WriteString("\n" + s.Want)
		case s.Advance != 0:
			fmt.Fprintf(&b, "advance %s\n", s.Advance)
		default:
			b.WriteString(s.Text + "\n")
		}
	}
	return b.String()
}

// quote quotes a word if that is necessary.
func quote(s string) string {
	if q := strconv.Quote(s); s == "" || len(q) != len(s)+2 || strings.ContainsAny(s, " ") {
		return q
	}
	return s
}
