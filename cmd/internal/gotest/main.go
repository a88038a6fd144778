// Command gotest runs go test with its arguments, and prints a line for each package as soon as its tests finish. go test itself reports
// packages in the order in which it starts them, so a slow package hides the progress of all others. gotest prints the output of failed
// tests only.
package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Println("FAIL: go test:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	cmd := exec.Command("go", append([]string{"test", "-json"}, args...)...)
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	err = report(os.Stdout, events)
	_ = events.Close() // if report has stopped early, go test must not block on a full pipe
	return errors.Join(err, cmd.Wait())
}

// event is a line of go test -json.
type event struct{ Action, Package, Test, Output string }

// report turns the lines of go test -json into text.
func report(out io.Writer, events io.Reader) error {
	pending := output{}
	lines := bufio.NewScanner(events)
	lines.Buffer(nil, 1<<24)
	for lines.Scan() {
		var e event
		text := lines.Text() + "\n"
		if json.Unmarshal(lines.Bytes(), &e) == nil {
			text = pending.add(e)
		}
		if _, err := io.WriteString(out, text); err != nil {
			return err
		}
	}
	return lines.Err()
}

// output holds each package's own output, and the output of its tests that have not passed.
type output map[string][]event

// add takes an event, and returns the text to print now.
func (o output) add(e event) string {
	kept := o[e.Package]
	switch {
	case e.Action == "build-output":
		return e.Output
	case e.Action == "output":
		o[e.Package] = append(kept, e)
	case e.Test != "" && (e.Action == "pass" || e.Action == "skip"):
		o[e.Package] = slices.DeleteFunc(kept, func(k event) bool { return k.Test == e.Test })
	case e.Test == "" && e.Action == "pass" && len(kept) > 0:
		return kept[len(kept)-1].Output
	case e.Test == "" && e.Action == "fail":
		// Parallel tests interleave their lines, so sort by test. The package's own lines have no test name, and come last.
		slices.SortStableFunc(kept, func(a, b event) int { return strings.Compare(b.Test, a.Test) })
		var text strings.Builder
		for _, k := range kept {
			text.WriteString(k.Output)
		}
		return text.String()
	}
	return ""
}
