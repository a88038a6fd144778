package workload

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/history"
	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// Pops pushes unique elements to lists in several groups, and takes them with blocking commands that name several of the lists. No element may
// be duplicated. Each pop whose outcome is unknown may lose one element that was pushed before its node died, and nothing else may.
type Pops struct {
	owners  tagOwners
	clients []*crossClient

	mu        sync.Mutex
	pushed    map[string]history.Outcome // by element
	popped    []string
	pushedAt  map[string]time.Time // when each element was sent
	uncertain []peer               // the nodes of the pops whose outcome is unknown
	spanning  int                  // pops from lists in several groups that have returned an element
}

const popLists = 4

func popKey(tag int) string { return "jobs{" + testbed.BusyTag(tag) + "}" }

// Prepare implements Workload.
func (p *Pops) Prepare(l *Load) error {
	p.pushed = map[string]history.Outcome{}
	p.pushedAt = map[string]time.Time{}
	return l.needsLevel(crossGroupLevel)
}

// Start implements Workload. The other clients are faster than the one that pushes, so they often block.
func (p *Pops) Start(l *Load) {
	p.owners.follow(l)
	p.clients = append(p.clients, l.startCrossClient("pushes", false, 15*time.Millisecond, p.push))
	for range 3 {
		p.clients = append(p.clients, l.startCrossClient("pops", false, 5*time.Millisecond, p.pop))
	}
}

// push pushes one element, or two in a transaction.
func (p *Pops) push(c *crossClient) {
	r := crossRequest{multi: c.chance(50)}
	for len(r.commands) == 0 || (r.multi && len(r.commands) < 2) {
		r.commands = append(r.commands, []string{"RPUSH", popKey(c.rnd.IntN(popLists)), c.token() + strconv.Itoa(len(r.commands))})
	}
	sent := time.Now()
	_, result := c.request(r)
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, words := range r.commands {
		p.pushed[words[2]] = result
		p.pushedAt[words[2]] = sent
	}
}

// pop takes an element from one of several lists, or moves one between two lists.
func (p *Pops) pop(c *crossClient) {
	const wait = "0.3"
	tags := c.rnd.Perm(popLists)[:2+c.rnd.IntN(popLists-1)]
	var keys []string
	for _, tag := range tags {
		keys = append(keys, popKey(tag))
	}
	words := slices.Concat([]string{"BLPOP"}, keys, []string{wait})
	switch chance := c.rnd.IntN(100); {
	case chance < 20:
		c.request(oneCommand("BLMOVE", keys[0], keys[1], "LEFT", "RIGHT", wait)) // it loses nothing, whatever its outcome
		return
	case chance < 40:
		words = slices.Concat([]string{"BLMPOP", wait, strconv.Itoa(len(keys))}, keys, []string{"RIGHT"})
	}
	at := c.conn.peer
	answers, result := c.request(oneCommand(words...))
	p.mu.Lock()
	defer p.mu.Unlock()
	if result == history.Unknown {
		p.uncertain = append(p.uncertain, at)
	}
	if result != history.Acknowledged || answers[0] == nil {
		return
	}
	pair, _ := answers[0].([]any)
	if len(pair) != 2 || !slices.Contains(keys, fmt.Sprint(pair[0])) {
		c.fail("%q got the reply %v", words, answers[0])
		return
	}
	if element, isText := pair[1].(string); isText {
		p.popped = append(p.popped, element)
	}
	p.popped = append(p.popped, elementsOf(pair[1])...)
	if p.owners.count(tags) > 1 {
		p.spanning++
	}
}

// Check implements Workload.
func (p *Pops) Check(l *Load) error {
	found := slices.Clone(p.popped)
	for tag := range popLists {
		answer, err := l.cluster.Ask("LRANGE", popKey(tag), "0", "-1")
		if err != nil {
			return err
		}
		found = append(found, elementsOf(answer)...)
	}
	var deaths []time.Time
	for _, at := range p.uncertain {
		deaths = append(deaths, l.deathOf(at))
	}
	return errors.Join(violationsOf(p.clients), checkPops(p.pushed, p.pushedAt, found, deaths))
}

// checkPops compares the pushed elements with those that were popped or are still stored. For the others, see unexcused.
func checkPops(pushed map[string]history.Outcome, pushedAt map[string]time.Time, found []string, deaths []time.Time) error {
	rest := maps.Clone(pushed)
	for _, element := range found {
		result, isLeft := rest[element]
		if !isLeft || result == history.NotApplied {
			return fmt.Errorf("the element %s was popped or stored more often than it was pushed", element)
		}
		delete(rest, element)
	}
	lost := map[string]time.Time{}
	for element, result := range rest {
		if result == history.Acknowledged {
			lost[element] = pushedAt[element]
		}
	}
	if element, found := unexcused(lost, deaths); found {
		return fmt.Errorf("the elements %v are lost. Of the %d pops with an unknown outcome, too few had a live node when %s was pushed",
			slices.Sorted(maps.Keys(lost)), len(deaths), element)
	}
	return nil
}

// Spanning returns the number of elements that were popped by commands with keys in several groups. It must be called after the clients have
// stopped.
func (p *Pops) Spanning() int { return p.spanning }

// String implements Workload.
func (p *Pops) String() string {
	return fmt.Sprintf("%d pops, %d across groups, %d uncertain", len(p.popped), p.spanning, len(p.uncertain))
}
