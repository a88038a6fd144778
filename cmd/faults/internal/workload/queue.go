package workload

import (
	"errors"
	"fmt"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/history"
	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// Queue passes unique elements through a list, with a blocking command. No element may be lost, duplicated, or given to two clients.
type Queue struct {
	logs [3]queueLog // the first client pushes, and the others wait for elements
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

// queueKeys returns the list to which elements are pushed, and the list to which BLMOVE moves them. In a sharded run, their slot keeps
// moving between groups.
func queueKeys() (waiting, taken string) {
	return "queue{" + testbed.BusyTag(0) + "}", "taken{" + testbed.BusyTag(0) + "}"
}

// queueLog is what one client of the queue has seen.
type queueLog struct {
	pushed map[string]history.Outcome // by element
	got    []string                   // the replies to BLMOVE: elements, or errors, which are violations
}

// useQueue pushes unique elements if pushes is set, and otherwise takes elements with a blocking command. It runs until the load stops.
func (c *worker) useQueue(pushes bool) queueLog {
	log := queueLog{pushed: map[string]history.Outcome{}}
	waiting, taken := queueKeys()
	for ; c.runs(); c.seq++ {
		c.sleep(time.Duration(c.rnd.IntN(40)) * time.Millisecond)
		if c.conn == nil {
			c.conn = c.connect(c.anyNode())
			continue
		}
		words := []string{"BLMOVE", waiting, taken, "LEFT", "RIGHT", "0.3"}
		if pushes {
			words = []string{"RPUSH", waiting, c.token()}
			c.sleep(time.Duration(c.rnd.IntN(100)) * time.Millisecond) // so that the others spend most of their time waiting
		}
		c.conn.SetDeadline(time.Now().Add(c.nextTimeout() + 300*time.Millisecond))
		answer, err := c.conn.Do(words...)
		c.count(outcome(err))
		if pushes {
			log.pushed[words[2]] = outcome(err)
		} else if outcome(err) == history.Acknowledged && (answer != nil || err != nil) {
			log.got = append(log.got, history.AnswerText(words[0], answer, err))
		}
		if err != nil || c.rnd.IntN(30) == 0 {
			c.close(&c.conn)
		}
	}
	c.close(&c.conn)
	return log
}

// Check implements Workload. It compares the two lists with what the clients have seen.
func (q *Queue) Check(l *Load) error {
	waiting, taken := queueKeys()
	answer, err := l.cluster.Ask("EVAL", "return {redis.call('LRANGE', KEYS[1], 0, -1), redis.call('LRANGE', KEYS[2], 0, -1)}",
		"2", waiting, taken)
	if err != nil {
		return err
	}
	lists := answer.([]any)
	return checkElements(q.logs[:], lists[0].([]any), lists[1].([]any))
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
