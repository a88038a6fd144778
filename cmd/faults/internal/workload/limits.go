package workload

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/history"
	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// Limits appends unique elements to pairs of lists, in scripts and transactions. Some of these are doomed: they exceed a limit after the
// first append. They must fail and leave nothing, so the two lists of each pair must stay equal.
type Limits struct {
	// Tokens means that some requests use RAFT ONCE. ExpiringTokens cannot be in the same run then.
	Tokens bool

	clients []*crossClient

	mu       sync.Mutex
	outcomes map[string]history.Outcome // by element. A doomed request counts as not applied, even if it got no reply
	doomed   int
}

// rollbackLevel is the feature level from which limits roll a script or transaction back.
const rollbackLevel = 13

// listPairs is the number of pairs. The lists of every second pair are in different slots.
const listPairs = 4

// tooManyDraws is a count with which SRANDMEMBER exceeds its limit at once.
const tooManyDraws = "-20000000"

// pairScript appends ARGV[1] to both lists. In between, it exceeds the limit that ARGV[2] names, and tries to catch the error.
const pairScript = `
redis.call('RPUSH', KEYS[1], ARGV[1])
redis.call('SADD', KEYS[3], 'member')
if ARGV[2] == 'memory' then pcall(string.rep, 'x', 2^30) end
if ARGV[2] == 'draws' then redis.pcall('SRANDMEMBER', KEYS[3], '` + tooManyDraws + `') end
return redis.call('RPUSH', KEYS[2], ARGV[1])`

// pairKeys returns the lists of a pair, and a set in the slot of the second.
func pairKeys(pair int) (first, second, set string) {
	key := func(name string, tag int) string {
		return fmt.Sprintf("limits:%s%d{%s}", name, pair, testbed.BusyTag(tag))
	}
	return key("first", pair), key("second", pair+pair%2), key("set", pair+pair%2)
}

// Prepare implements Workload.
func (w *Limits) Prepare(l *Load) error {
	w.outcomes = map[string]history.Outcome{}
	if err := l.needsLevel(rollbackLevel); err != nil || !w.Tokens {
		return err
	}
	return l.keepTokens()
}

// Start implements Workload.
func (w *Limits) Start(l *Load) {
	for range 2 {
		w.clients = append(w.clients, l.startCrossClient("limits", w.Tokens, 60*time.Millisecond, w.appendToPair))
	}
}

// drawPairRequest returns a request that appends an element to a random pair. limit is as for pairScript.
func drawPairRequest(c *crossClient, element, limit string) crossRequest {
	first, second, set := pairKeys(c.rnd.IntN(listPairs))
	script := []string{"EVAL", pairScript, "3", first, second, set, element, limit}
	switch {
	case c.chance(40):
		return oneCommand(script...)
	case c.chance(30) || limit == "memory":
		return crossRequest{multi: true, commands: [][]string{{"RPUSH", first, element + "+"}, {"RPUSH", second, element + "+"}, script}}
	}
	count := "1"
	if limit == "draws" {
		count = tooManyDraws
	}
	return crossRequest{multi: true, commands: [][]string{
		{"RPUSH", first, element}, {"SADD", set, "member"}, {"SRANDMEMBER", set, count}, {"RPUSH", second, element}}}
}

func (w *Limits) appendToPair(c *crossClient) {
	element := c.token()
	limit := []string{"", "", "memory", "draws"}[c.rnd.IntN(4)]
	r := drawPairRequest(c, element, limit)
	r.token = c.drawToken()
	result := history.NotApplied
	if limit == "" {
		_, result = c.request(r)
	} else if _, got := c.attempt(r); got == history.Acknowledged {
		c.fail("%q has succeeded, although it exceeds a limit", r.commands)
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.outcomes[element] = result
	if limit != "" {
		w.doomed++
	}
}

// Check implements Workload.
func (w *Limits) Check(l *Load) error {
	violations := violationsOf(w.clients)
	stored := map[string]int{}
	for pair := range listPairs {
		first, second, _ := pairKeys(pair)
		var lists [2][]string
		for i, key := range []string{first, second} {
			answer, err := l.cluster.Ask("LRANGE", key, "0", "-1")
			if err != nil {
				return err
			}
			lists[i] = elementsOf(answer)
		}
		if !slices.Equal(lists[0], lists[1]) {
			violations = errors.Join(violations, fmt.Errorf("a write was cut in half: %s is %q, and %s is %q", first, lists[0], second, lists[1]))
		}
		for _, element := range lists[0] {
			stored[element]++
		}
	}
	for element, result := range w.outcomes {
		n := stored[element]
		switch {
		case n+stored[element+"+"] > 0 && result == history.NotApplied:
			violations = errors.Join(violations, fmt.Errorf("the lists have the element %s, whose request was refused or doomed", element))
		case n > 1 || (n == 0 && result == history.Acknowledged):
			violations = errors.Join(violations, fmt.Errorf("the lists have the element %s %d times", element, n))
		}
	}
	return violations
}

// String implements Workload.
func (w *Limits) String() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return fmt.Sprintf("%d requests that exceed a limit", w.doomed)
}
