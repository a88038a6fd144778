package mirror

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/node"
)

var (
	errKilled = errors.New("the consumer was killed")
	errRetry  = errors.New("no node gives changes")
)

// catchUpTimeout limits the time in which a consumer must reach the end of the feed after the faults.
const catchUpTimeout = 2 * time.Minute

// consumer holds the state that is lost when the consumer is killed.
type consumer struct {
	m      *Mirror
	life   context.Context
	target *node.Client
	source *node.Client // nil while switching nodes
	addr   string       // the address of source
	cursor string
}

// loadCursor reads the cursor from the server. It first closes the previous consumer's connection, because an EXEC that the server has not
// yet read from that connection could otherwise still move the cursor.
func (c *consumer) loadCursor() error {
	answers, err := pipeline(c.target, []string{"CLIENT", "KILL", "TYPE", "normal"}, selectDB(ownDB), []string{"HGETALL", stateKey})
	if err != nil {
		return c.targetError(err)
	}
	var found bool
	c.cursor, found = node.Field(answers[2], "cursor").(string)
	if !found {
		c.cursor = c.m.Start
		return nil
	}
	c.m.Changes, err = strconv.Atoi(fmt.Sprint(node.Field(answers[2], "changes")))
	return err
}

// follow applies changes until the consumer is killed.
func (c *consumer) follow() error {
	for rnd := c.m.Rand; c.life.Err() == nil; {
		if rnd.IntN(10) == 0 {
			c.leaveNode()
		}
		options := []string{"COUNT", []string{"1", "20", "300", "1000"}[rnd.IntN(4)]}
		blocks := rnd.IntN(2) == 0
		if blocks {
			options = append(options, "BLOCK", "100")
		}
		if blocks && rnd.IntN(2) == 0 { // a consumer with a filter waits in a different way
			options = append(options, "MATCH", "*")
		}
		admitted := c.m.admitted.Load()
		p, err := c.read(300*time.Millisecond+c.m.upTo(2*time.Second), options...)
		switch {
		case errors.Is(err, errRetry):
			continue
		case err != nil:
			return err
		case rnd.IntN(100) == 0:
			return c.dieApplying(p)
		}
		if err := c.apply(p); err != nil {
			return err
		}
		if p.current && !blocks {
			c.m.consumed.Store(admitted)
			c.m.rest(50 * time.Millisecond)
		}
	}
	return errKilled
}

func (c *consumer) catchUp() error {
	for deadline := time.Now().Add(catchUpTimeout); ; {
		p, err := c.read(quietTimeout)
		if err == nil {
			err = c.apply(p)
		}
		if p.current || (err != nil && !errors.Is(err, errRetry)) {
			return err
		}
		if time.Now().After(deadline) {
			return errors.Join(fmt.Errorf("the consumer does not catch up; its cursor is %s", c.cursor), err)
		}
	}
}

// read returns the changes after the cursor. After errRetry, the next call goes to a random node.
func (c *consumer) read(timeout time.Duration, options ...string) (p page, err error) {
	answer, err := c.ask(timeout, append([]string{"RAFT", "CHANGES", c.cursor}, options...))
	if err == nil {
		p, err = parsePage(answer)
	} else if c.m.Transient(err) {
		c.leaveNode()
		c.m.rest(20 * time.Millisecond)
		return page{}, fmt.Errorf("%w: %s: %w", errRetry, c.addr, err)
	}
	if err != nil {
		return page{}, fmt.Errorf("%w (RAFT CHANGES %s on %s at %s)", err, c.cursor, c.addr, time.Now().Format(time.StampMilli))
	}
	return p, nil
}

func (c *consumer) ask(timeout time.Duration, words []string) (answer any, err error) {
	if c.source == nil {
		ctx, cancel := context.WithTimeout(c.life, timeout)
		defer cancel()
		c.addr = c.m.Nodes[c.m.Rand.IntN(len(c.m.Nodes))]
		c.source, err = c.m.Dial.Dial(ctx, c.addr)
		if err != nil {
			return nil, err
		}
	}
	defer context.AfterFunc(c.life, c.source.Close)()
	c.source.SetDeadline(time.Now().Add(timeout))
	return c.source.Do(words...)
}

func (c *consumer) leaveNode() {
	if c.source != nil {
		c.source.Close()
		c.source = nil
	}
}

// apply stores the changes of a page and its cursor in one transaction.
func (c *consumer) apply(p page) error {
	if err := transact(c.target, c.m.commandsFor(p)); err != nil {
		return c.targetError(err)
	}
	c.cursor = p.cursor
	c.m.Changes += len(p.changes)
	return nil
}

// dieApplying simulates a consumer that is killed while it applies a page. It sends part or all of the transaction, and reads no reply.
func (c *consumer) dieApplying(p page) error {
	commands := inTransaction(c.m.commandsFor(p))
	if c.m.Rand.IntN(3) > 0 {
		commands = commands[:1+c.m.Rand.IntN(len(commands)-1)]
	}
	if err := c.target.Send(commands...); err != nil {
		return c.targetError(err)
	}
	return errKilled
}

// targetError wraps an error from the redis-server. It returns errKilled instead if the connection broke because the consumer was killed.
func (c *consumer) targetError(err error) error {
	if c.life.Err() != nil && !errors.As(err, new(node.ErrorReply)) {
		return errKilled
	}
	return fmt.Errorf("redis-server: %w (after the cursor %s)", err, c.cursor)
}
