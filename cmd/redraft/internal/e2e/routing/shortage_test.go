package routing

import (
	"errors"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// awaitWrite waits until a write at the place gets a reply.
func (p place) awaitWrite(want string) {
	c := p.dial()
	redistest.Eventually(p.t, "a write to get "+want, func() error {
		c.Send("SET @probe 1")
		if got := c.Reply(); got != want {
			return errors.New("it gets " + got)
		}
		return nil
	})
}

// refusedWith returns the replies while all writes get an error. Reads are answered, even between writes.
func refusedWith(word string) allowed {
	return allowed{queues: "ok " + word, writes: word + " EXECABORT", blocks: word, watched: word + " EXECABORT <nil>"}
}

// refusing sends the requests while a parameter, which is 0 by default, has a value with which writes get an error.
func (p place) refusing(word, parameter, value string) round {
	r := p.newRound()
	p.root.Must("CONFIG", "SET", parameter, value)
	p.awaitWrite(word)
	r.send()
	r.receive()
	p.root.Must("CONFIG", "SET", parameter, "0")
	p.awaitWrite("OK")
	return r
}

func memoryShort(p place) {
	want := refusedWith("OOM")
	if p.role == leader { // as in Redis, not even a read is queued
		want[readsAtomically] = "ok EXECABORT"
	}
	p.refusing("OOM", "maxmemory", "1").verify(want)
}

func replicasShort(p place) {
	p.refusing("NOREPLICAS", "min-replicas-to-write", "9").verify(refusedWith("NOREPLICAS"))
}
