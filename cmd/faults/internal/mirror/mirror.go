// Package mirror keeps a redis-server equal to a cluster through the change feed, and compares the two.
//
// A consumer applies each reply of RAFT CHANGES in one transaction, which also stores the cursor. It keeps no other state, and is killed
// repeatedly. So the server ends up with the cluster's data only if the feed delivers each change exactly once, no matter which node the
// feed is read from.
//
// The consumer alters the commands in two ways:
//
//   - It moves expiry times a century ahead. Otherwise the server would expire keys by its own clock, before a late PERSIST arrives.
//   - Redis 7.0 has no module types and no field TTLs. For a key that needs these, the consumer appends the commands to
//     a list, the key's journal. [Mirror.Compare] replays the journals in an empty database of the cluster.
package mirror

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/node"
)

// Where a consumer starts if it finds no cursor.
const (
	Now  = "NOW"
	Copy = "COPY"
)

const (
	// ownDB is a database that no client of the cluster may use. On the server it holds stateKey and the journals.
	ownDB = 15
	// stateKey is a hash with the cursor and the number of applied changes.
	stateKey = "consumer"
	// quietTimeout is the timeout for a server that no fault disturbs.
	quietTimeout = 30 * time.Second
)

// Mirror runs one consumer after the other. Only Admit may be called in parallel with other methods.
type Mirror struct {
	Target    *node.Node // the redis-server; it is empty at first
	Nodes     []string   // addresses; the first one must not redirect
	Dial      node.Dialer
	Rand      *rand.Rand
	Start     string            // Now or Copy
	Journaled []string          // prefixes of the keys that get a journal; they are in database 0, which must not be flushed or swapped
	Sources   map[string]string // by destination, the source of each compaction rule; the two keys share the source's journal
	Transient func(error) bool  // reports whether a request to a node may be retried after an error
	MaxLag    int64             // in bytes; see Admit
	Pace      int               // multiplies the pauses of the consumer; 0 means 1

	Changes  int // changes that the server has applied
	Restarts int // restarts of the consumer

	following          atomic.Bool
	admitted, consumed atomic.Int64 // bytes
}

// Admit reports whether a client may write the given number of bytes now, and counts them if so. It refuses while the consumer lags by more
// than MaxLag admitted bytes, so that the feed has no reason to discard changes that the consumer still needs.
func (m *Mirror) Admit(bytes int) bool {
	if !m.following.Load() {
		return true
	}
	if m.admitted.Load()-m.consumed.Load() > m.MaxLag {
		return false
	}
	m.admitted.Add(int64(bytes))
	return true
}

// Follow starts and kills consumers until ctx is done. It returns early on an error that the injected faults cannot explain.
func (m *Mirror) Follow(ctx context.Context) error {
	m.following.Store(true)
	defer m.following.Store(false)
	for ; ctx.Err() == nil; m.Restarts++ {
		life, kill := context.WithTimeout(ctx, m.upTo(3*time.Second))
		err := m.consume(life, (*consumer).follow)
		kill()
		if !errors.Is(err, errKilled) {
			return err
		}
		time.Sleep(10*time.Millisecond + m.upTo(100*time.Millisecond)) // a redraft Target may still be applying the last transaction
	}
	return nil
}

// CatchUp applies changes until the node that it reads from says that no more are waiting. The cluster must be free of faults.
func (m *Mirror) CatchUp() error { return m.consume(context.Background(), (*consumer).catchUp) }

// consume calls work with a new consumer. When life is done, the consumer's connections are closed, whatever it is doing.
func (m *Mirror) consume(life context.Context, work func(*consumer) error) error {
	target, err := connect(m.Target.Dialer, m.Target.Addr)
	if err != nil {
		return fmt.Errorf("redis-server: %w", err)
	}
	defer target.Close()
	defer context.AfterFunc(life, target.Close)()
	c := &consumer{m: m, life: life, target: target}
	defer c.leaveNode()
	if err := c.loadCursor(); err != nil {
		return err
	}
	return work(c)
}

// rest pauses for a random time of up to limit times Pace.
func (m *Mirror) rest(limit time.Duration) { time.Sleep(m.upTo(limit * time.Duration(max(m.Pace, 1)))) }

func (m *Mirror) upTo(limit time.Duration) time.Duration {
	return time.Duration(m.Rand.Int64N(int64(limit)))
}

func connect(dial node.Dialer, addr string) (*node.Client, error) {
	ctx, cancel := context.WithTimeout(context.Background(), quietTimeout)
	defer cancel()
	return dial.Dial(ctx, addr)
}

// pipeline sends commands, and returns their answers. After an error the connection is unusable.
func pipeline(conn *node.Client, commands ...[]string) ([]any, error) {
	conn.SetDeadline(time.Now().Add(quietTimeout))
	if err := conn.Send(commands...); err != nil {
		return nil, err
	}
	answers := make([]any, len(commands))
	for i, words := range commands {
		var err error
		answers[i], err = conn.Receive()
		if err != nil {
			return nil, commandError(words, err)
		}
	}
	return answers, nil
}

// transact runs commands in a transaction, and returns the first error.
func transact(conn *node.Client, commands [][]string) error {
	answers, err := pipeline(conn, inTransaction(commands)...)
	if err != nil {
		return err
	}
	results, _ := answers[len(answers)-1].([]any)
	for i, result := range results {
		if refusal, ok := result.(node.ErrorReply); ok {
			return commandError(commands[i], refusal)
		}
	}
	return nil
}

func inTransaction(commands [][]string) [][]string {
	return append(append([][]string{{"MULTI"}}, commands...), []string{"EXEC"})
}

func commandError(words []string, err error) error {
	return fmt.Errorf("%.60q: %w", words[:min(len(words), 8)], err)
}
