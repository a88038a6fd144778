package workload

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/history"
)

// PubSub publishes unique messages to one channel. While a subscriber stays connected, it must get each message once, and in the same order
// as all other subscribers.
type PubSub struct {
	mu            sync.Mutex
	published     map[string]publication // by message
	subscriptions [][]string             // the messages of each subscription
}

// A publication is a PUBLISH and its outcome. Times count from the start of the clients.
type publication struct {
	outcome          history.Outcome
	called, returned time.Duration
}

const (
	channel     = "news"
	publishers  = 2
	subscribers = 3
)

// Prepare implements Workload.
func (p *PubSub) Prepare(*Load) error {
	p.published = map[string]publication{}
	return nil
}

// Start implements Workload.
func (p *PubSub) Start(l *Load) {
	for range publishers {
		c := l.newClient("publisher")
		l.spawn(func() { p.publish(c) })
	}
	for range subscribers {
		c := l.newClient("subscriber")
		l.spawn(func() {
			for c.runs() {
				p.subscribe(c)
				c.rest(10 * time.Millisecond)
			}
		})
	}
}

func (p *PubSub) publish(c *worker) {
	for ; c.runs(); c.seq++ {
		c.rest(10 * time.Millisecond)
		if c.conn == nil {
			c.conn = c.connect(c.anyNode())
			continue
		}
		c.conn.SetDeadline(time.Now().Add(c.nextTimeout()))
		called := c.load.now()
		_, err := c.conn.Do("PUBLISH", channel, c.token())
		c.count(outcome(err))
		p.mu.Lock()
		p.published[c.token()] = publication{outcome(err), called, c.load.now()}
		p.mu.Unlock()
		if err != nil || c.rnd.IntN(50) == 0 {
			c.close(&c.conn)
		}
	}
	c.close(&c.conn)
}

// subscribe collects the messages of one subscription, which lasts for up to ten seconds.
func (p *PubSub) subscribe(c *worker) {
	conn := c.connect(c.anyNode())
	if conn == nil {
		return
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(time.Duration(500+c.rnd.IntN(9500)) * time.Millisecond))
	var messages []string
	_, err := conn.Do("SUBSCRIBE", channel)
	for err == nil && c.runs() {
		var push any
		push, err = conn.Receive()
		if parts, _ := push.([]any); len(parts) == 3 {
			messages = append(messages, fmt.Sprint(parts[2]))
			c.progressed.Store(true)
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.subscriptions = append(p.subscriptions, messages)
}

// Check implements Workload.
func (p *PubSub) Check(*Load) (err error) {
	next := map[string]string{} // maps each message to the one after it
	for _, messages := range p.subscriptions {
		err = errors.Join(err, p.checkSubscription(messages))
		for i := 1; i < len(messages); i++ {
			before, after := messages[i-1], messages[i]
			if other, ok := next[before]; ok && other != after {
				return errors.Join(err, fmt.Errorf("after the message %s, one subscriber got %s and another %s", before, other, after))
			}
			next[before] = after
		}
	}
	return err
}

// checkSubscription compares the messages of one subscription with the outcomes and times of the PUBLISH commands.
func (p *PubSub) checkSubscription(messages []string) error {
	got := map[string]bool{}
	var latestCall time.Duration
	for _, m := range messages {
		sent, ok := p.published[m]
		switch {
		case !ok || sent.outcome == history.NotApplied:
			return fmt.Errorf("a subscriber got the message %s, which was not published", m)
		case got[m]:
			return fmt.Errorf("a subscriber got the message %s twice", m)
		case sent.outcome == history.Acknowledged && sent.returned < latestCall:
			return fmt.Errorf("a subscriber got the message %s after one that was published later", m)
		}
		got[m] = true
		latestCall = max(latestCall, sent.called)
	}
	first := slices.IndexFunc(messages, func(m string) bool { return p.published[m].outcome == history.Acknowledged })
	if first < 0 {
		return nil
	}
	from := p.published[messages[first]].returned
	for m, sent := range p.published {
		if sent.outcome == history.Acknowledged && from < sent.called && sent.returned < latestCall && !got[m] {
			return fmt.Errorf("a subscriber missed the message %s, although it got earlier and later ones", m)
		}
	}
	return nil
}

// String implements Workload.
func (p *PubSub) String() string {
	return fmt.Sprintf("%d messages to %d subscriptions", len(p.published), len(p.subscriptions))
}
