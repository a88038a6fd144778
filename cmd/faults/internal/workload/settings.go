package workload

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Settings is an operator who changes parameters, users and functions, and asks for snapshots. None of that may affect other clients.
type Settings struct {
	client *worker
	err    error
}

// settingChanges returns the commands of Settings. $n stands for a small number, and $library for the constant library. A word with | lists
// alternatives, one of which is picked at random.
func settingChanges() []string {
	return []string{
		"CONFIG SET hash-max-listpack-entries 0|2|128", "CONFIG SET list-max-listpack-size 1|4|-2",
		"CONFIG SET set-max-intset-entries 0|512 zset-max-listpack-entries 0|128", "CONFIG SET notify-keyspace-events KEA|Ex|K$",
		"CONFIG SET repl-backlog-size 16kb|64kb", "CONFIG SET request-timeout 1000|10000", "CONFIG SET slowlog-max-len $n",
		"ACL SETUSER user$n on >password$n ~* +@read", "ACL DELUSER user$n",
		"SCRIPT LOAD return'$n'", "SCRIPT FLUSH", "FUNCTION FLUSH",
		"FUNCTION LOAD REPLACE $library",
		"BGSAVE", "RAFT SNAPSHOT",
	}
}

const library = "#!lua name=library$n\nredis.register_function('function$n', function() return $n end)"

// Prepare implements Workload. Older feature levels lack some of the commands.
func (*Settings) Prepare(l *Load) error { return l.needsLevel(searchLevel) }

// Start implements Workload.
func (s *Settings) Start(l *Load) {
	c := l.newClient("settings")
	s.client = c
	l.spawn(func() {
		defer c.ended.Store(true)
		for s.err == nil && c.runs() {
			words := c.drawSetting()
			_, err := c.askAny(words)
			isSnapshot := words[0] == "BGSAVE" || words[0] == "RAFT" // a node may be busy with another snapshot, or have nothing to save
			if err != nil && !transient(err) && !isSnapshot {
				s.err = fmt.Errorf("%q: %w", words, err)
			}
			c.sleep(time.Duration(c.rnd.IntN(1000)) * time.Millisecond)
		}
	})
}

func (c *worker) drawSetting() []string {
	all := settingChanges()
	n := strconv.Itoa(c.rnd.IntN(4))
	words := strings.Fields(all[c.rnd.IntN(len(all))])
	for i, word := range words {
		choices := strings.Split(word, "|")
		word = strings.ReplaceAll(choices[c.rnd.IntN(len(choices))], "$library", library)
		words[i] = strings.ReplaceAll(word, "$n", n)
	}
	return words
}

// Check implements Workload.
func (s *Settings) Check(*Load) error { return s.err }

// String implements Workload.
func (s *Settings) String() string {
	return fmt.Sprintf("%d changes of settings", s.client.acknowledged.Load())
}
