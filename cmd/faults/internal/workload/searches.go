package workload

import (
	"fmt"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/history"
	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// Searches writes indexed hashes and JSON documents, searches for them, and drops and creates an index. The results are checked as part of
// the history.
type Searches struct {
	load   *Load
	builds int // acknowledged creations of the second index
}

// searchers is the number of clients that write documents and search for them.
const searchers = 3

// errIndexExists is the reply to a retried FT.CREATE whose earlier attempt was applied.
const errIndexExists = node.ErrorReply("Index already exists")

// fillerPrefix is the key prefix of hashes that only the second index covers. No search matches them, but they make an index build take
// several steps.
const fillerPrefix = "filler:"

// fillerScript stores the filler hashes. Their keys begin with KEYS[1].
const fillerScript = `
local words = {}
for i = 1, 200 do words[i] = 'w'..i end
for i = 1, 16 do redis.call('HSET', KEYS[1]..i, 'text', table.concat(words, ' ')) end`

// Start implements Workload.
func (s *Searches) Start(l *Load) {
	s.load = l
	for range searchers {
		c := l.newHistoryClient("searches")
		l.spawn(func() { c.run((*worker).drawDocument, 15*time.Millisecond) })
	}
	c := l.newClient("index builds")
	l.spawn(func() { s.builds = c.rebuildIndex() })
}

// Check implements Workload. It sends every search of the two permanent indexes once more, to each node that does not redirect.
func (*Searches) Check(l *Load) error {
	_, err := l.readEverywhere(append(searchesOf(hashIndex), searchesOf(jsonIndex)...))
	return err
}

// Answered returns the number of searches that were answered.
func (s *Searches) Answered() int {
	return s.load.History.Count(func(e *history.Event) bool { return e.Searched() && !e.AfterExpiry })
}

// String implements Workload.
func (s *Searches) String() string {
	return fmt.Sprintf("%d searches, %d index builds", s.Answered(), s.builds)
}

// Prepare implements Workload. It creates the permanent indexes, and stores the filler hashes.
func (*Searches) Prepare(l *Load) error {
	if err := l.needsLevel(searchLevel); err != nil {
		return err
	}
	l.hasIndexes = true
	first := l.cluster.Nodes[0]
	commands := [][]string{createIndex(hashIndex), createIndex(jsonIndex)}
	for n := range testbed.BusyTags {
		commands = append(commands, []string{"EVAL", fillerScript, "1", fillerPrefix + "{" + testbed.BusyTag(n) + "}"})
	}
	for _, words := range commands {
		err := testbed.Await("the indexes", func() error {
			if _, err := first.Ask(testbed.Timeout, words...); err != errIndexExists {
				return err
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// rebuildIndex drops and recreates the second index at intervals, until the load stops. It returns how many creations were acknowledged.
// The other replies do not matter: whenever the index answers a search, it must be complete.
func (c *worker) rebuildIndex() (builds int) {
	for c.runs() {
		c.sleep(time.Duration(c.rnd.IntN(4000)) * time.Millisecond) // seldom, so that the index is complete most of the time
		conn := c.connect(c.anyNode())
		if conn == nil {
			continue
		}
		conn.SetDeadline(time.Now().Add(c.nextTimeout()))
		if _, err := conn.Do("FT.DROPINDEX", secondIndex); !connBroken(err) {
			if _, err := conn.Do(createIndex(secondIndex)...); err == nil {
				builds++
				c.succeeded()
			}
		}
		conn.Close()
	}
	return builds
}

// lacksIndex reports whether a search was correctly told that its index does not exist. The second index may be missing at any time. At a
// weak consistency level any index may be missing, because a node that is catching up can answer from a state in which the index has not
// been created yet.
func lacksIndex(e *history.Event) bool {
	if !strings.HasPrefix(e.Answer, "No such index") {
		return false
	}
	return e.Words[1] == secondIndex || !strings.HasPrefix(e.Level, "linearizable")
}
