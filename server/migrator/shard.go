package migrator

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm"
)

// A node of a Redis Cluster sends only the keys of its own shard, and nothing in the stream says so. So each connection asks the source
// for its slots, before PSYNC.

const (
	allSlots    = 16384
	nodesBytes  = 16 << 20 // maximum length of the answer to CLUSTER NODES
	shardAdvice = "to copy all shards, send REPLICAOF NO ONE and use redraft import; to copy only this one, send CONFIG SET " +
		fsm.ParamOneShard + " yes and REPLICAOF again"
)

// checkAllSlots returns a permanent error if the source is a node of a Redis Cluster, unless its shard has all slots. modeKnown is false if
// the source does not say whether it is such a node.
func (l *link) checkAllSlots() (modeKnown bool, err error) {
	clustered, modeKnown, err := l.inCluster()
	if err != nil || (modeKnown && !clustered) {
		return modeKnown, err
	}
	answer, err := l.askUpTo(nodesBytes, "CLUSTER", "NODES")
	switch {
	case err != nil:
		return modeKnown, err
	case answer[0] == '$':
		if n := shardSlots(answer[1:]); n < allSlots {
			return true, permanent("the source is a node of a Redis Cluster, and has only %d of the %d slots; %s", n, allSlots, shardAdvice)
		}
		return true, nil
	case isTemporary(answer):
		return modeKnown, fmt.Errorf("the source refuses CLUSTER NODES: %.200s", answer[1:])
	case clustered:
		return true, permanent("the source is a node of a Redis Cluster, and does not say which slots it has (its user needs +cluster|nodes); %s",
			shardAdvice)
	}
	return strings.Contains(answer, "cluster support disabled"), nil
}

// inCluster reports whether the source runs in cluster mode. If the source rejects INFO, inCluster uses HELLO, which no ACL rule can
// forbid.
func (l *link) inCluster() (clustered, modeKnown bool, err error) {
	answer, err := l.ask("INFO", "cluster")
	switch {
	case err != nil:
		return false, false, err
	case answer[0] != '-':
		return strings.Contains(answer, "cluster_enabled:1"), true, nil
	case isTemporary(answer):
		return false, false, fmt.Errorf("the source refuses INFO: %.200s", answer[1:])
	}
	words, err := l.askWords("HELLO", "2")
	if i := slices.Index(words, "$mode"); i >= 0 && i+1 < len(words) {
		return words[i+1] == "$cluster", true, err
	}
	return false, false, err
}

// isTemporary reports whether an answer is an error such as LOADING or BUSY, after which the command may work.
func isTemporary(answer string) bool {
	return answer[0] == '-' && !strings.HasPrefix(answer, "-ERR") && !strings.HasPrefix(answer, "-NOPERM")
}

// shardSlots returns how many slots a node's shard fully owns, from that node's answer to CLUSTER NODES.
func shardSlots(answer string) int {
	const id, flags, master, firstSlot = 0, 2, 3, 8 // positions in a line
	slotsOf, shard := map[string][]string{}, ""
	for line := range strings.Lines(answer) {
		w := strings.Fields(line)
		if len(w) < firstSlot {
			continue
		}
		slotsOf[w[id]] = w[firstSlot:]
		if slices.Contains(strings.Split(w[flags], ","), "myself") {
			shard = w[master]
			if shard == "-" {
				shard = w[id]
			}
		}
	}
	owned := map[int]bool{}
	for _, word := range slotsOf[shard] {
		// [slot->-node] is a slot that is migrating away, so some of its keys may be gone. Such words come last on the line.
		leaving, _, isLeaving := strings.Cut(strings.TrimPrefix(word, "["), "->-")
		if slot, ok := parseSlot(leaving); isLeaving && ok {
			delete(owned, slot)
			continue
		}
		from, to, isRange := strings.Cut(word, "-")
		if !isRange {
			to = from
		}
		first, firstOK := parseSlot(from)
		last, lastOK := parseSlot(to)
		for slot := first; firstOK && lastOK && slot <= last; slot++ {
			owned[slot] = true
		}
	}
	return len(owned)
}

func parseSlot(text string) (slot int, ok bool) {
	slot, err := strconv.Atoi(text)
	return slot, err == nil && slot >= 0 && slot < allSlots
}
