package presence

import (
	"slices"

	"github.com/redraftdb/redraft/fsm"
)

// A table says which peers have consumers for a key. It ignores databases, because commands such as MOVE write to another one than they run
// in. It may still have consumers that have stopped waiting.
type table map[string]row

// A row describes the consumers of a key.
type row struct {
	peers []*peer
	moves bool // one of them feeds another key
}

func (t *table) add(c fsm.Consumer, peers []*peer) {
	if *t == nil {
		*t = table{}
	}
	for _, key := range c.Keys {
		old := (*t)[string(key)]
		r := row{peers: with(old.peers, peers...), moves: old.moves || c.Moves}
		if len(r.peers) > len(old.peers) || r.moves != old.moves {
			(*t)[string(key)] = r
		}
	}
}

// with appends the peers that a list does not have yet.
func with(list []*peer, more ...*peer) []*peer {
	for _, p := range more {
		if !slices.Contains(list, p) {
			list = append(list, p)
		}
	}
	return list
}
