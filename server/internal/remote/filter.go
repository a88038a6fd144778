package remote

import (
	"slices"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/glob"
	"github.com/redraftdb/redraft/server/pubsub"
)

// maxMatchCost limits the bytes that are compared to match one pattern. If that is not enough, the pattern counts as a match.
const maxMatchCost = 4096

// A filter spares a node most of the messages that its subscribers do not want. It may let too many messages pass, but never too few.
type filter struct {
	pubsub.Interest
	noEvents bool // no keyspace events are wanted
}

// passes reports whether a message is to be sent.
func (f *filter) passes(p *fsm.Publication) bool {
	switch {
	case p.Event && f.noEvents:
		return false
	case p.Shard:
		return f.lists(pubsub.ShardChannel, p.Channel)
	}
	return f.lists(pubsub.Channel, p.Channel) || f.matches(p.Channel)
}

func (f *filter) lists(kind pubsub.Kind, channel []byte) bool {
	return f.All[kind] || slices.ContainsFunc(f.Names[kind], func(name string) bool { return name == string(channel) })
}

func (f *filter) matches(channel []byte) bool {
	return f.All[pubsub.Pattern] || slices.ContainsFunc(f.Names[pubsub.Pattern], func(pattern string) bool {
		matches, cost := glob.MatchWithin([]byte(pattern), channel, maxMatchCost)
		return matches || cost > maxMatchCost
	})
}
