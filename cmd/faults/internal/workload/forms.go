package workload

import (
	"fmt"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// This file implements the alternative forms in which a client of a sharded run sends a command. The nodes route each form differently, but
// all have the same effect and the same answer. The history therefore contains only the plain command.

// errWatched stands for the null reply to EXEC.
const errWatched = node.ErrorReply("EXECABORT a watched key has changed or moved")

// send sends a single-key command or a search, and returns its answer. In a sharded run it picks one of the forms at random, except for a
// search, which is always sent as it is.
func (c *worker) send(words []string) (any, error) {
	chance := c.rnd.IntN(100)
	switch {
	case !c.load.tagged || chance < 70 || words[0] == "FT.SEARCH":
		return c.conn.Do(words...)
	case chance < 80:
		return c.conn.Do(append([]string{"EVAL", "return redis.pcall(unpack(ARGV))", "1", words[1]}, words...)...)
	case chance < 90:
		return c.sendSplit(words)
	case chance < 93:
		if _, err := c.conn.Do("WATCH", words[1]); err != nil {
			return nil, err
		}
	}
	return c.sendTransaction(words)
}

// sendSplit sends GET, SET and DEL with a second key, which is usually in another slot and does not change the answer. It sends other
// commands, and a SET with options, as they are.
func (c *worker) sendSplit(words []string) (any, error) {
	tag := "{" + testbed.BusyTag(c.rnd.IntN(testbed.BusyTags)) + "}"
	switch {
	case words[0] == "GET":
		return firstElement(c.conn.Do("MGET", words[1], "missing"+tag))
	case words[0] == "SET" && len(words) == 3:
		return c.conn.Do("MSET", "second"+tag, "", words[1], words[2])
	case words[0] == "DEL":
		return c.conn.Do("DEL", words[1], "missing"+tag)
	}
	return c.conn.Do(words...)
}

// sendTransaction sends a command between MULTI and EXEC.
func (c *worker) sendTransaction(words []string) (any, error) {
	if _, err := c.conn.Do("MULTI"); err != nil {
		return nil, err
	}
	if _, err := c.conn.Do(words...); err != nil {
		if _, discardErr := c.conn.Do("DISCARD"); discardErr != nil {
			return nil, fmt.Errorf("DISCARD: %s", discardErr.Error()) // not an ErrorReply, so the connection is closed
		}
		return nil, err
	}
	answer, err := c.conn.Do("EXEC")
	if answer == nil && err == nil {
		return nil, errWatched
	}
	return firstElement(answer, err)
}

// firstElement returns the first element of an array as if it were the whole reply.
func firstElement(answer any, err error) (any, error) {
	list, _ := answer.([]any)
	if err != nil || len(list) == 0 {
		return answer, err
	}
	if refusal, ok := list[0].(node.ErrorReply); ok {
		return nil, refusal
	}
	return list[0], nil
}
