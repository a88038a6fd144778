package history

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// monotonicValue is a value that only ever grows: a string or a list to which tokens were appended, or a counter. A token is a unique
// string that ends with a semicolon. The size of the value shows which state a reader saw, so the guarantee of every consistency level can
// be checked.
type monotonicValue struct {
	key    string
	events []*Event // in order of calls
	final  string   // the value on all nodes after the run; empty if the key does not exist

	ends   map[string]int // where each token ends in final; checkTokens sets it
	faults []string
}

func (g *monotonicValue) fault(format string, args ...any) {
	g.faults = append(g.faults, g.key+": "+fmt.Sprintf(format, args...))
}

// check compares what the clients saw with the final value, and returns what was wrong. The rules:
//
//   - An acknowledged write appears in the final value exactly once, at the position that its answer gives. A rejected write does not
//     appear. A write with an unknown outcome appears at most once.
//   - Every read returns a state that existed.
//   - The answer to a write or a linearizable read shows a state at least as new as the newest that any client
//     knew when the command was called. A read at bounded:MS need only reflect what was known MS milliseconds before the call.
//   - A read at level session, or at a linearizable level, shows a state at least as new as the answers to the earlier commands of its
//     connection.
//   - No answer shows a write that was sent later on the same connection.
func (g *monotonicValue) check() []string {
	if g.hasTokens() {
		g.checkTokens()
	} else {
		g.checkCount()
	}
	g.checkOrder()
	g.checkSessions()
	g.checkOvertaking()
	return g.faults
}

func (g *monotonicValue) isList() bool    { return strings.HasPrefix(g.key, "list:") }
func (g *monotonicValue) hasTokens() bool { return g.isList() || strings.HasPrefix(g.key, "log:") }

// sizeOf returns the size of tokens in the unit that the reply to a write uses: elements for a list, bytes for a string.
func (g *monotonicValue) sizeOf(tokens string) int {
	if g.isList() {
		return strings.Count(tokens, ";")
	}
	return len(tokens)
}

// checkTokens checks a string or a list.
func (g *monotonicValue) checkTokens() {
	count := map[string]int{}
	g.ends = map[string]int{}
	at := 0
	for _, token := range strings.SplitAfter(g.final, ";") {
		at += g.sizeOf(token)
		count[token]++
		g.ends[token] = at
	}
	for _, e := range g.events {
		if e.reads() {
			if e.Outcome == Acknowledged && e.Answer != "nil" && !strings.HasPrefix(g.final, e.Answer) {
				g.fault("a read at %s saw what never was: %v", e.Level, e)
			}
			continue
		}
		token := e.Words[2]
		n := count[token]
		count[token] = 0
		switch {
		case e.Outcome == Acknowledged && n != 1, e.Outcome == Unknown && n > 1, e.Outcome == NotApplied && n > 0:
			g.fault("%d times there: %v (%s)", n, e, e.Answer)
		case e.Outcome == Acknowledged && e.Answer != strconv.Itoa(g.ends[token]):
			g.fault("it ends at %d: %v", g.ends[token], e)
		}
	}
	for token, n := range count {
		if n > 0 && token != "" {
			g.fault("nobody wrote %q", token)
		}
	}
}

// checkCount checks a counter.
func (g *monotonicValue) checkCount() {
	acknowledged, unknown := 0, 0
	seen := map[string]bool{}
	for _, e := range g.events {
		switch {
		case e.reads():
		case e.Outcome == Unknown:
			unknown++
		case e.Outcome == Acknowledged:
			acknowledged++
			if seen[e.Answer] {
				g.fault("two increments were answered %v", e)
			}
			seen[e.Answer] = true
		}
	}
	final, _ := strconv.Atoi(g.final)
	if final < acknowledged || final > acknowledged+unknown {
		g.fault("it is %d in the end, after %d increments acknowledged and %d open", final, acknowledged, unknown)
	}
	for _, e := range g.events {
		if size, ok := g.size(e); e.Outcome == Acknowledged && (!ok || size > final) {
			g.fault("it is %d in the end, and a client was told %v", final, e)
		}
	}
}

// size returns the size of the state that an event's answer shows, and false if the answer shows no state.
func (g *monotonicValue) size(e *Event) (int, bool) {
	switch {
	case e.Outcome != Acknowledged:
		return 0, false
	case e.Answer == "nil":
		return 0, true
	case e.reads() && g.hasTokens():
		return g.sizeOf(e.Answer), true
	}
	n, err := strconv.Atoi(e.Answer)
	return n, err == nil
}

// maxStaleness returns how stale a read at the given level may be, and false if there is no limit.
func maxStaleness(level string) (time.Duration, bool) {
	if ms, ok := strings.CutPrefix(level, "bounded:"); ok {
		n, err := strconv.Atoi(ms)
		return time.Duration(n) * time.Millisecond, err == nil
	}
	return 0, strings.HasPrefix(level, "linearizable")
}

// checkOrder checks that events reflect the earlier events of all clients, as far as their level requires it.
func (g *monotonicValue) checkOrder() {
	type minState struct {
		by   time.Duration // in known: when a client learned the size; in required: e must reflect what clients knew by then
		e    *Event
		size int
	}
	var known, required []minState
	for _, e := range g.events {
		size, ok := g.size(e)
		if !ok {
			continue
		}
		known = append(known, minState{e.Returned, e, size})
		staleness, mustBeFresh := maxStaleness(e.Level)
		if !e.reads() {
			staleness = 0
			mustBeFresh = true
			size-- // the state before the write is smaller
		}
		if mustBeFresh {
			required = append(required, minState{e.Called - staleness, e, size})
		}
	}
	byTime := func(a, b minState) int { return cmp.Compare(a.by, b.by) }
	slices.SortFunc(known, byTime)
	slices.SortFunc(required, byTime)
	var newest minState
	for _, d := range required {
		for len(known) > 0 && known[0].by < d.by {
			if known[0].size > newest.size {
				newest = known[0]
			}
			known = known[1:]
		}
		if d.size < newest.size {
			g.fault("a stale reply: c%d (%s) has sent %s at %.4f and seen the size %d, but c%d was told at %.4f that it is %d",
				d.e.Client, d.e.Level, d.e.Verb(), d.e.Called.Seconds(), d.size, newest.e.Client, newest.e.Returned.Seconds(), newest.size)
		}
	}
}

// checkSessions checks that events reflect the earlier events of the same connection.
func (g *monotonicValue) checkSessions() {
	maxSize := map[int]int{}
	for _, e := range g.events {
		size, ok := g.size(e)
		if !ok {
			continue
		}
		_, limited := maxStaleness(e.Level)
		hasSession := e.Level == "session" || (limited && !strings.HasPrefix(e.Level, "bounded"))
		if e.reads() && hasSession && size < maxSize[e.Conn] {
			g.fault("its own connection had seen %d before %v", maxSize[e.Conn], e)
		}
		maxSize[e.Conn] = max(maxSize[e.Conn], size)
	}
}

// checkOvertaking checks that no write takes effect before an acknowledged command that its connection sent earlier. A write with an
// unknown outcome may itself be overtaken.
func (g *monotonicValue) checkOvertaking() {
	seen := map[int]int{} // the largest size in the answers of each connection
	for _, e := range g.events {
		size, ok := g.size(e)
		if e.Outcome == Unknown && g.hasTokens() && !e.reads() {
			size, ok = g.ends[e.Words[2]]
		}
		if ok && !e.reads() && size <= seen[e.Conn] {
			g.fault("%v (conn %d, seq %d) has overtaken an earlier command of its connection, which saw %d", e, e.Conn, e.Seq, seen[e.Conn])
		}
		if e.Outcome == Acknowledged {
			seen[e.Conn] = max(seen[e.Conn], size)
		}
	}
}
