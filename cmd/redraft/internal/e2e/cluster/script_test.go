package cluster

import (
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// releaseScript deletes a lock if the caller still owns it.
const releaseScript = `if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) else return 0 end`

// TestLockScript: clients on all nodes acquire a lock with SET NX, increment a counter that only this lock protects, and release
// the lock with a script. Meanwhile, the leader is killed. No two clients may have the lock at the same time.
func TestLockScript(t *testing.T) { harness.Simulated(t, testLockScript) }

func testLockScript(t *harness.T) {
	nodes := t.StartCluster(3)
	clients, each := 12, 10
	if testing.Short() {
		clients, each = 6, 5
	}
	l := &lockCheck{t: t}
	var wait sync.WaitGroup
	for i := range clients {
		wait.Go(func() {
			for done := 0; done < each; done++ {
				l.hold(nodes, i, fmt.Sprintf("%d:%d", i, done))
			}
		})
	}
	redistest.Eventually(t, "a third of the increments", func() error { return harness.AtLeast(l.done.Load(), int64(clients*each/3)) })
	lead := harness.Leader(t, nodes)
	nodes[lead].Kill()
	nodes[lead].Start()
	wait.Wait()
	nodes[lead].Ready()
	harness.Agree(t, nodes)
	lead = harness.Leader(t, nodes)
	if got := fmt.Sprint(nodes[lead].Must("GET", "guarded")); got != strconv.Itoa(clients*each) {
		t.Errorf("the counter is %s after %d increments", got, clients*each)
	}
}

// lockCheck records which client holds the lock.
type lockCheck struct {
	t      *harness.T
	mu     sync.Mutex
	holder string
	done   atomic.Int64
}

// hold acquires the lock, increments the counter, and releases the lock. If a reply is lost, it reads the current state.
func (l *lockCheck) hold(nodes []*harness.Node, at int, token string) {
	p := &persistent{nodes: nodes, at: at}
	defer p.close()
	for p.ask("SET", "lock", token, "NX") != "OK" {
		if p.ask("GET", "lock") == token {
			break // the SET was applied, but its reply was lost
		}
		time.Sleep(2 * time.Millisecond)
	}
	l.mu.Lock()
	if l.holder != "" {
		l.t.Errorf("%s acquired the lock while %s had it", token, l.holder)
	}
	l.holder = token
	l.mu.Unlock()
	n, _ := strconv.Atoi(fmt.Sprint(p.ask("GET", "guarded")))
	p.ask("SET", "guarded", strconv.Itoa(n+1))
	l.mu.Lock()
	l.holder = ""
	l.mu.Unlock()
	if p.ask("EVAL", releaseScript, "1", "lock", token) == int64(0) && !p.lost {
		l.t.Errorf("client %s had the lock, but could not release it", token)
	}
	l.done.Add(1)
}

// persistent is a client that sends a command to one node after the other until it gets a reply.
type persistent struct {
	nodes []*harness.Node
	at    int
	conn  *client.Conn
	lost  bool // whether a reply to the current command was lost, so that the command may have been applied twice
}

func (p *persistent) close() {
	if p.conn != nil {
		p.conn.Close()
	}
}

// ask sends a command until it gets a reply. The command must be one that may be applied twice.
func (p *persistent) ask(words ...string) any {
	p.lost = false
	for {
		var err error
		if p.conn == nil {
			p.conn, err = p.nodes[p.at%len(p.nodes)].Connect()
		}
		if err == nil {
			_, err = p.conn.Do("RAFT", "CONSISTENCY", "linearizable")
		}
		if err == nil {
			var answer any
			answer, err = p.conn.Do(words...)
			if err == nil {
				return answer
			}
			p.lost = p.lost || !harness.CertainlyNotApplied(err)
		}
		if p.conn != nil {
			p.conn.Close()
			p.conn = nil
		}
		p.at++
		time.Sleep(10 * time.Millisecond)
	}
}
