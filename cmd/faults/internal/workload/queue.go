package workload

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/history"
	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// Queue passes unique elements through a list, with a blocking command. No element may be lost, duplicated, or given to two clients. Nor
// may it be moved for a client whose node was dead when the element was pushed.
type Queue struct {
	// The first client pushes. The others wait for elements, and are so many that a node that is killed usually has one of them.
	logs [6]queueLog
}

// Prepare implements Workload.
func (*Queue) Prepare(*Load) error { return nil }

// Start implements Workload.
func (q *Queue) Start(l *Load) {
	for i := range q.logs {
		c := l.newClient("queue")
		l.spawn(func() { q.logs[i] = c.useQueue(i == 0) })
	}
}

// String implements Workload.
func (q *Queue) String() string { return fmt.Sprintf("%d pushes", len(q.logs[0].pushed)) }

// queueKey returns the list to which elements are pushed. In a sharded run, its slot keeps moving between groups.
func queueKey() string { return "queue{" + testbed.BusyTag(0) + "}" }

// A takenList is a list to which a client moves elements. The client begins another one after each BLMOVE of unknown outcome. So if a list
// has an element that the client has not got, it is known which command has moved it.
type takenList struct {
	key    string
	failed *peer // the node of that last command; nil if there was none
}

func (c *worker) newTakenList() takenList {
	return takenList{key: fmt.Sprintf("taken{%s}%d.%d", testbed.BusyTag(0), c.id, c.seq)}
}

// queueLog is what one client of the queue has seen.
type queueLog struct {
	pushed   map[string]history.Outcome // by element
	got      []string                   // the replies to BLMOVE: elements, or errors, which are violations
	pushedAt map[string]time.Time       // when each element was sent
	lists    []takenList
}

// useQueue pushes unique elements if pushes is set, and otherwise takes elements with a blocking command. It runs until the load stops.
func (c *worker) useQueue(pushes bool) queueLog {
	log := queueLog{pushed: map[string]history.Outcome{}, pushedAt: map[string]time.Time{}}
	waiting, taken := queueKey(), c.newTakenList()
	for ; c.runs(); c.seq++ {
		c.sleep(time.Duration(c.rnd.IntN(40)) * time.Millisecond)
		if c.conn == nil {
			c.conn = c.connect(c.anyNode())
			continue
		}
		words := []string{"BLMOVE", waiting, taken.key, "LEFT", "RIGHT", "0.3"}
		if pushes {
			words = []string{"RPUSH", waiting, c.token()}
			c.sleep(time.Duration(c.rnd.IntN(100)) * time.Millisecond) // so that the others spend most of their time waiting
			log.pushedAt[words[2]] = time.Now()
		}
		c.conn.SetDeadline(time.Now().Add(c.nextTimeout() + 300*time.Millisecond))
		answer, err := c.conn.Do(words...)
		c.count(outcome(err))
		switch {
		case pushes:
			log.pushed[words[2]] = outcome(err)
		case outcome(err) == history.Unknown:
			taken.failed = new(c.conn.peer)
			log.lists = append(log.lists, taken)
			c.seq++
			taken = c.newTakenList()
		case outcome(err) == history.Acknowledged && (answer != nil || err != nil):
			log.got = append(log.got, history.AnswerText(words[0], answer, err))
		}
		if err != nil || c.rnd.IntN(30) == 0 {
			c.close(&c.conn)
		}
	}
	c.close(&c.conn)
	log.lists = append(log.lists, taken)
	return log
}

// Check implements Workload. It compares the lists with what the clients have seen.
func (q *Queue) Check(l *Load) error {
	const readAll = "local all = {} for i, key in ipairs(KEYS) do all[i] = redis.call('LRANGE', key, 0, -1) end return all"
	keys := []string{queueKey()}
	var lists []takenList
	got := map[string]bool{}
	for _, log := range q.logs {
		for _, list := range log.lists {
			keys = append(keys, list.key)
			lists = append(lists, list)
		}
		for _, element := range log.got {
			got[element] = true
		}
	}
	answer, err := l.cluster.Ask(slices.Concat([]string{"EVAL", readAll, strconv.Itoa(len(keys))}, keys)...)
	if err != nil {
		return err
	}
	contents := answer.([]any)
	var taken []any
	for i, list := range lists {
		taken = append(taken, contents[1+i].([]any)...)
		unanswered := slices.DeleteFunc(elementsOf(contents[1+i]), func(element string) bool { return got[element] })
		err = errors.Join(err, q.checkUnanswered(l, list, unanswered))
	}
	return errors.Join(err, checkElements(q.logs[:], contents[0].([]any), taken))
}

// checkUnanswered returns an error unless the last command of a list may have moved the elements that its client has not got.
func (q *Queue) checkUnanswered(l *Load, list takenList, elements []string) error {
	pushedAt := map[string]time.Time{}
	for _, element := range elements {
		pushedAt[element] = q.logs[0].pushedAt[element]
	}
	var deaths []time.Time
	if list.failed != nil {
		deaths = append(deaths, l.deathOf(*list.failed))
	}
	element, found := unexcused(pushedAt, deaths)
	switch {
	case !found:
		return nil
	case len(elements) > len(deaths):
		return fmt.Errorf("%s has the elements %q, which its client has not got, although at most one reply was lost", list.key, elements)
	}
	return fmt.Errorf("the element %s was pushed %v after %s had died, and was moved to %s for a client of that node",
		element, pushedAt[element].Sub(deaths[0]), list.failed.node.ID, list.key)
}

// checkElements returns an error if an element was lost, pushed despite an error reply, duplicated, or handed to two clients.
func checkElements(logs []queueLog, waiting, taken []any) error {
	stored := map[any]int{}
	unclaimed := map[any]bool{}
	for _, element := range waiting {
		stored[element]++
	}
	for _, element := range taken {
		stored[element]++
		unclaimed[element] = true
	}
	var err error
	for _, log := range logs {
		for element, result := range log.pushed {
			switch n := stored[element]; {
			case n > 1:
				err = errors.Join(err, fmt.Errorf("the queue has the element %s %d times", element, n))
			case n == 0 && result == history.Acknowledged:
				err = errors.Join(err, fmt.Errorf("the queue has lost the element %s, whose push was acknowledged", element))
			case n == 1 && result == history.NotApplied:
				err = errors.Join(err, fmt.Errorf("the queue has the element %s, whose push was refused", element))
			}
		}
		for _, element := range log.got {
			if !unclaimed[element] {
				err = errors.Join(err, fmt.Errorf("BLMOVE answered %q, which it has not moved, or has answered before", element))
			}
			delete(unclaimed, element)
		}
	}
	return err
}
