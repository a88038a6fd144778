package harness

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// LogText returns the output of the current run.
func (p *Node) LogText() string {
	b, _ := os.ReadFile(p.Log)
	return string(b[min(int64(len(b)), p.from):])
}

// Logs returns a condition for redistest.Eventually that holds once the output of the current run contains the given text.
func (p *Node) Logs(text string) func() error {
	return func() error {
		p.ExpectRunning()
		if !strings.Contains(p.LogText(), text) {
			return fmt.Errorf("the log does not say %q", text)
		}
		return nil
	}
}

// LogsTimes is like Logs, for a text that must occur exactly n times.
func (p *Node) LogsTimes(text string, n int) func() error {
	return func() error {
		if found := strings.Count(p.LogText(), text); found != n {
			return fmt.Errorf("the log says %q %d times", text, found)
		}
		return nil
	}
}

// AwaitOutput waits until the node's output contains the given text at least n times.
func (p *Node) AwaitOutput(text string, n int) {
	p.T.Helper()
	redistest.Eventually(p.T, p.Name+" to print "+text, func() error {
		if strings.Count(p.LogText(), text) < n {
			return errors.New(p.LogText())
		}
		return nil
	})
}

// ExpectOneLogLine waits until the log of each node has a line for each pattern, and checks that there is only one such line.
func ExpectOneLogLine(t *T, nodes []*Node, patterns ...string) {
	t.Helper()
	for _, p := range nodes {
		for _, pattern := range patterns {
			line := regexp.MustCompile(pattern)
			redistest.Eventually(t, p.Name+" to log "+pattern, func() error {
				if n := len(line.FindAllString(p.LogText(), -1)); n != 1 {
					return fmt.Errorf("there are %d such lines", n)
				}
				return nil
			})
		}
	}
}

// review fails the test if the output shows a panic or a data race. If the test has failed, it prints the end of the output.
func (p *Node) review() {
	b, _ := os.ReadFile(p.Log)
	for _, bad := range []string{"DATA RACE", "panic:", "fatal error:"} {
		if i := bytes.Index(b, []byte(bad)); i >= 0 {
			p.T.Errorf("%s: %s", p.Name, b[i:min(len(b), i+4000)])
		}
	}
	if p.T.Failed() {
		p.T.Logf("the end of the output of %s:\n%s", p.Name, b[max(0, len(b)-3000):])
	}
}
