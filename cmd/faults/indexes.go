package faults

import (
	"strings"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/history"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// This file creates and drops the search indexes of a run.

const (
	searchLevel   = 10  // the feature level that has JSON and search
	searchers     = 3   // clients that write documents and search for them
	firstSearcher = 190 // above the numbers of the pipeliners' clients
	leastSearches = 20  // answered searches without which a run proves nothing
)

// errIndexExists is the reply to an FT.CREATE that was applied before.
const errIndexExists = node.ErrorReply("Index already exists")

// fillerPrefix begins the keys of hashes that only the second index covers. No search matches them. They make a build take several steps.
const fillerPrefix = "filler:"

// fillerScript stores such hashes. Their keys begin with KEYS[1].
const fillerScript = `
local words = {}
for i = 1, 200 do words[i] = 'w'..i end
for i = 1, 16 do redis.call('HSET', KEYS[1]..i, 'text', table.concat(words, ' ')) end`

// searchClients has what the clients of the indexes have done.
type searchClients struct {
	enabled  bool // the cluster has begun at a feature level with search
	answered int  // searches, while faults were injected
	builds   int  // acknowledged creations of the second index
}

// start starts the searchers, and the client of the second index.
func (s *searchClients) start(running *sync.WaitGroup, client func(i int) *worker) {
	for i := range searchers {
		running.Go(func() { client(i).run((*worker).drawDocument, 15*time.Millisecond) })
	}
	running.Go(func() { s.builds = client(searchers).rebuildIndex() })
}

// prepareSearch creates the lasting indexes and stores the filler, unless older nodes keep the feature level too low.
func (r *Run) prepareSearch() error {
	first := r.cluster.nodes[0]
	if r.oldBin != "" {
		if level, err := r.cluster.featureLevel(); level < searchLevel {
			return err
		}
	}
	r.search.enabled = true
	commands := [][]string{createIndex(hashIndex), createIndex(jsonIndex)}
	for n := range busyTags {
		commands = append(commands, []string{"EVAL", fillerScript, "1", fillerPrefix + "{" + busyTag(n) + "}"})
	}
	for _, words := range commands {
		err := await("the indexes", func() error {
			if _, err := first.Ask(waitTimeout, words...); err != errIndexExists {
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

// rebuildIndex drops the second index and creates it again, at intervals until the end. It returns how many creations were acknowledged.
// The other replies do not matter: whenever the index answers a search, it must be complete.
func (c *worker) rebuildIndex() (builds int) {
	for ; !c.end.Load(); time.Sleep(50 * time.Millisecond) {
		if c.rnd.IntN(40) != 0 { // seldom, so that the index is complete most of the time
			continue
		}
		conn := c.connect(c.nodes[c.rnd.IntN(len(c.nodes))])
		if conn == nil {
			continue
		}
		conn.SetDeadline(time.Now().Add(c.patience()))
		if _, err := conn.Do("FT.DROPINDEX", secondIndex); !breaks(err) {
			if _, err := conn.Do(createIndex(secondIndex)...); err == nil {
				builds++
			}
		}
		conn.Close()
	}
	return builds
}

// lacksIndex reports whether a search was rightly told that its index does not exist. The second index may be missing at any time. At a
// weak consistency level all may, because a node that catches up can answer from the state before their creation.
func lacksIndex(e *history.Event) bool {
	return strings.HasPrefix(e.Answer, "No such index") && (e.Words[1] == secondIndex || !strings.HasPrefix(e.Level, "linearizable"))
}

// finalSearches returns the searches that each node answers after the faults.
func (r *Run) finalSearches() [][]string {
	if !r.search.enabled {
		return nil
	}
	return append(searchesOf(hashIndex), searchesOf(jsonIndex)...)
}
