package migrate

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/server/resp"
)

var errNoAnswer = errors.New("there is no input to answer the question; pass --yes, or use a terminal (kubectl exec -it)")

// A dialog prints to the user, and asks questions.
type dialog struct {
	env *cli.Env
	in  *bufio.Reader
	yes bool // every question counts as answered with yes
}

func newDialog(env *cli.Env, stdin io.Reader, yes bool) *dialog {
	if stdin == nil {
		stdin = strings.NewReader("")
	}
	return &dialog{env: env, in: bufio.NewReader(stdin), yes: yes}
}

// say prints a line. It may quote a server, so control characters are replaced.
func (d *dialog) say(format string, args ...any) {
	d.env.Printf("%s\n", resp.OneLine(fmt.Sprintf(format, args...)))
}

// heading begins a section of the output.
func (d *dialog) heading(format string, args ...any) {
	d.say("")
	d.say(format, args...)
}

// item prints a line of a list, with a label such as "ok".
func (d *dialog) item(label, format string, args ...any) {
	d.say("  %-8s %s", label, fmt.Sprintf(format, args...))
}

// confirm asks a question until the answer is yes or no. An empty line means no. After an error, confirm must not be called again.
func (d *dialog) confirm(ctx context.Context, question string) (bool, error) {
	for !d.yes {
		d.env.Printf("%s [y/N] ", question)
		answer, err := d.readLine(ctx)
		if err != nil {
			d.say("")
			return false, err
		}
		switch strings.ToLower(strings.TrimSpace(answer)) {
		case "y", "yes":
			return true, nil
		case "", "n", "no":
			return false, nil
		}
	}
	return true, nil
}

func (d *dialog) readLine(ctx context.Context) (string, error) {
	lines := make(chan string, 1)
	go func() { // a read cannot be canceled, so this goroutine may last until the process exits
		line, _ := d.in.ReadString('\n')
		lines <- line
	}()
	select {
	case <-ctx.Done():
		return "", context.Cause(ctx)
	case line := <-lines:
		if line == "" {
			return "", errNoAnswer
		}
		return line, nil
	}
}

// plural returns a count with its noun, as in "1 key" or "2 keys".
func plural[N int | int64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
