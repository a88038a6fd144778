package harness

import (
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// AsInProduction makes a new node wait to be contacted by a former cluster before it creates one, as it does in production. By default, the
// nodes of a test skip that wait.
func (p *Node) AsInProduction() *Node {
	p.Env = append(p.Env, cmdline.FirstWaitVariable+"=")
	return p
}

// Emptied kills a node and removes its directory. At its next start, the node waits to be contacted, as it would in production.
func (p *Node) Emptied() *Node {
	p.T.Helper()
	p.Kill()
	return p.RemoveDir().AsInProduction()
}

// FirstReply sends a command as soon as the port of a starting node is open, and returns the reply.
func (p *Node) FirstReply(words ...string) (any, error) {
	p.T.Helper()
	var c *client.Conn
	redistest.Eventually(p.T, p.Name+" to listen", func() (err error) {
		c, err = p.Connect()
		return err
	})
	defer func() { _ = c.Close() }()
	return c.Do(words...)
}

// ExpectNoWriteAlone checks that the emptied node p does not acknowledge a write on its own. It sends a write as soon as p listens, and
// retries until p acknowledges it. The write must then be visible on peer.
func ExpectNoWriteAlone(p, peer *Node) {
	p.T.Helper()
	_, err := p.FirstReply("SET", "early", p.Name)
	if err != nil && !strings.HasPrefix(err.Error(), "LOADING") {
		p.T.Errorf("the first write: %v", err)
	}
	redistest.Eventually(p.T, p.Name+" to acknowledge a write", func() error {
		if err != nil {
			_, err = p.Ask("SET", "early", p.Name)
		}
		return err
	})
	p.Ready()
	peer.Ready().Expect([]string{"early"}, []string{p.Name})
	peer.Must("DEL", "early")
}
