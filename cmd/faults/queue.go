package faults

import (
	"errors"
	"fmt"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/history"
)

// queueClients is the number of clients of the queue in a spread run. The first one pushes, and the others wait for elements.
const queueClients = 3

// queueKeys returns the list to which elements are pushed, and the one to which BLMOVE moves them. Their slot keeps moving.
func queueKeys() (waiting, taken string) {
	return "queue{" + busyTag(0) + "}", "taken{" + busyTag(0) + "}"
}

// queueLog is what one client of the queue has seen.
type queueLog struct {
	pushed map[string]history.Outcome // by element
	got    []string                   // the replies to BLMOVE: elements, or errors that no cluster may give
}

// useQueue pushes unique elements until the end, or takes elements with a blocking command.
func (c *worker) useQueue(pushes bool) queueLog {
	log := queueLog{pushed: map[string]history.Outcome{}}
	waiting, taken := queueKeys()
	for ; !c.end.Load(); c.seq++ {
		time.Sleep(time.Duration(c.rnd.IntN(40)) * time.Millisecond)
		if c.conn == nil {
			c.conn = c.connect(c.nodes[c.rnd.IntN(len(c.nodes))])
			continue
		}
		words := []string{"BLMOVE", waiting, taken, "LEFT", "RIGHT", "0.3"}
		if pushes {
			words = []string{"RPUSH", waiting, c.token()}
			time.Sleep(time.Duration(c.rnd.IntN(100)) * time.Millisecond) // so that the others mostly wait
		}
		c.conn.SetDeadline(time.Now().Add(c.patience() + 300*time.Millisecond))
		answer, err := c.conn.Do(words...)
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

// checkQueue compares the two lists with what the clients of the queue have seen.
func (r *Run) checkQueue() {
	waiting, taken := queueKeys()
	var lists []any
	err := await("the queue", func() error {
		answer, err := r.cluster.nodes[0].Ask(waitTimeout, "EVAL",
			"return {redis.call('LRANGE', KEYS[1], 0, -1), redis.call('LRANGE', KEYS[2], 0, -1)}", "2", waiting, taken)
		lists, _ = answer.([]any)
		return err
	})
	if !r.addViolation(err) {
		r.addViolation(checkElements(r.queue[:], lists[0].([]any), lists[1].([]any)))
	}
}

// checkElements returns an error if an element was lost, pushed against its reply, doubled, or handed to two clients.
func checkElements(logs []queueLog, waiting, taken []any) error {
	stored, unclaimed := map[any]int{}, map[any]bool{}
	for _, element := range waiting {
		stored[element]++
	}
	for _, element := range taken {
		stored[element]++
		unclaimed[element] = true
	}
	var err error
	for _, log := range logs {
		for element, how := range log.pushed {
			if n := stored[element]; n > 1 || n == 0 && how == history.Acknowledged || n == 1 && how == history.NotApplied {
				err = errors.Join(err, fmt.Errorf("the queue has element %s %d times, and the outcome of its push was %v", element, n, how))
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
