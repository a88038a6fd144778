package harness

import (
	"fmt"
	"strings"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// Ask sends a command to a node over a new connection.
func (p *Node) Ask(words ...string) (any, error) {
	c, err := p.Connect()
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.Close() }()
	return c.Do(words...)
}

// Must is like Ask, but fails the test if there is an error.
func (p *Node) Must(words ...string) any {
	p.T.Helper()
	answer, err := p.Ask(words...)
	if err != nil {
		p.T.Fatalf("%s: %q: %v", p.Name, words, err)
	}
	return answer
}

// MustAll sends commands over one connection, and fails the test if any of them returns an error. Spaces separate the words of a command.
func (p *Node) MustAll(commands ...string) {
	p.T.Helper()
	c, err := p.Connect()
	if err != nil {
		p.T.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	for _, line := range commands {
		if _, err := c.Do(strings.Fields(line)...); err != nil {
			p.T.Fatalf("%s: %s: %v", p.Name, line, err)
		}
	}
}

// MustEventually retries a command until it succeeds, because there may be an election.
func (p *Node) MustEventually(words ...string) {
	p.T.Helper()
	redistest.Eventually(p.T, words[0]+" to succeed", func() error {
		_, err := p.Ask(words...)
		return err
	})
}

// ExpectError checks that the node answers a command with an error that contains want.
func (p *Node) ExpectError(want string, words ...string) {
	p.T.Helper()
	answer, err := p.Ask(words...)
	p.checkError(want, words, answer, err)
}

// ExpectErrorEventually is like ExpectError, but retries the command as long as [CertainlyNotApplied] holds for the error, as it does while
// the node has no leader.
func (p *Node) ExpectErrorEventually(want string, words ...string) {
	p.T.Helper()
	var answer any
	var err error
	redistest.Eventually(p.T, p.Name+" to have a leader", func() bool {
		answer, err = p.Ask(words...)
		return err == nil || !CertainlyNotApplied(err)
	})
	p.checkError(want, words, answer, err)
}

func (p *Node) checkError(want string, words []string, answer any, err error) {
	p.T.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		p.T.Errorf("%s: %q: got %v and error %v, want an error with %q", p.Name, words, answer, err, want)
	}
}

// Authorized sends a command over a new connection, after logging in with the password that the manual uses.
func (p *Node) Authorized(words ...string) (any, error) {
	c, err := p.Connect()
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.Close() }()
	if answer, err := c.Do("AUTH", "PASSWORD"); err != nil {
		return answer, err
	}
	return c.Do(words...)
}

// Talk opens a connection. The returned function sends a command line over it, and fails the test unless the reply or the error contains
// want.
func (p *Node) Talk() func(line, want string) {
	p.T.Helper()
	c, err := p.Connect()
	if err != nil {
		p.T.Fatal(err)
	}
	p.T.Cleanup(func() { _ = c.Close() })
	return func(line, want string) {
		p.T.Helper()
		if got := fmt.Sprint(c.Do(strings.Fields(line)...)); !strings.Contains(got, want) {
			p.T.Fatalf("%s: %s: got %s, want %s", p.Name, line, got, want)
		}
	}
}

// Expect reads keys with linearizable consistency, and compares their values with want.
func (p *Node) Expect(keys, want []string) {
	p.T.Helper()
	c, err := p.Connect()
	if err != nil {
		p.T.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	if _, err := c.Do("RAFT", "CONSISTENCY", "linearizable"); err != nil {
		p.T.Fatal(err)
	}
	var answer any
	redistest.Eventually(p.T, p.Name+" to answer MGET", func() (err error) {
		answer, err = c.Do(append([]string{"MGET"}, keys...)...)
		return err
	})
	values, _ := answer.([]any)
	if len(values) != len(keys) {
		p.T.Fatalf("%s: MGET of %d keys returned %d values", p.Name, len(keys), len(values))
	}
	mismatches := 0
	for i, v := range values {
		if v != want[i] {
			mismatches++
			if mismatches < 4 {
				p.T.Errorf("%s: %s is %v, want %s", p.Name, keys[i], v, want[i])
			}
		}
	}
	if mismatches > 0 {
		p.T.Fatalf("%s: %d of %d keys have wrong values", p.Name, mismatches, len(keys))
	}
}
