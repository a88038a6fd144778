package server

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// TestTrackingModel has clients cache what they read, with different options of CLIENT TRACKING, while another client writes.
// When a client has received a value, no entry of its cache may be older than that value. At the end, all cached values must be
// equal to those of the node.
func TestTrackingModel(t *testing.T) {
	t.Parallel()
	leader := start(t)
	for name, n := range map[string]*node{"leader": leader, "follower": leader.follower()} {
		t.Run(name, func(t *testing.T) {
			seed := rand.Uint64()
			t.Logf("seed %d", seed)
			w := &trackingWriter{c: leader.dial(), rnd: rand.New(rand.NewPCG(seed, 0)), changes: map[string][]int{}}
			w.c.do("FLUSHALL")
			done := make(chan struct{})
			caches := []*trackingCache{
				{track: "", at: n}, {track: " OPTIN", at: n}, {track: " OPTOUT", at: n}, {track: " NOLOOP", at: n},
				{track: " BCAST", at: n}, {track: " BCAST NOLOOP PREFIX k PREFIX own", at: n}, {track: " REDIRECT", at: n},
			}
			var wait sync.WaitGroup
			for i, c := range caches {
				c.start(t, w, rand.New(rand.NewPCG(seed, uint64(i+1))))
				wait.Go(func() {
					c.run(done)
				})
			}
			rounds := randomRounds(300, 800)
			for range rounds {
				w.write()
			}
			close(done)
			wait.Wait()
			for _, c := range caches {
				c.compare()
			}
		})
	}
}

// trackingWriter writes random keys, one command after the other. A value begins with the number of the command that wrote it.
type trackingWriter struct {
	c       *client
	rnd     *rand.Rand
	mu      sync.Mutex
	number  int
	changes map[string][]int // for each key, the numbers of the commands that have changed it
}

func (w *trackingWriter) write() {
	w.mu.Lock()
	w.number++
	value := fmt.Sprint(w.number)
	key := func() string {
		k := fmt.Sprint("k", w.rnd.IntN(8))
		w.changes[k] = append(w.changes[k], w.number)
		return k
	}
	var line string
	switch w.rnd.IntN(60) {
	case 0:
		line = "DEL " + key()
	case 1:
		line = "SET " + key() + " " + value + " PXAT 1"
	case 2:
		line = "SET " + key() + " " + value + ":" + strings.Repeat("x", 70_000)
	case 3:
		line = "FLUSHALL"
		for i := range 8 {
			k := fmt.Sprint("k", i)
			w.changes[k] = append(w.changes[k], w.number)
		}
	case 4, 5, 6, 7, 8, 9, 10:
		line = "MSET " + key() + " " + value + " " + key() + " " + value
	default:
		line = "SET " + key() + " " + value
	}
	w.mu.Unlock()
	w.c.do(line)
}

// later returns the number of the first command after number after, up to number until, that has changed the key. It returns 0 if
// there is none.
func (w *trackingWriter) later(key string, after, until int) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	list := w.changes[key]
	if i, _ := slices.BinarySearch(list, after+1); i < len(list) && list[i] <= until {
		return list[i]
	}
	return 0
}

// trackingCache is a client that caches what it has read.
type trackingCache struct {
	t     *testing.T
	at    *node
	track string // options of CLIENT TRACKING
	c     *client
	told  *client // the connection that receives the invalidations, if not c
	w     *trackingWriter
	rnd   *rand.Rand
	own   string // a key that only this client writes

	kept  map[string]string
	bound int // the highest number of a command whose value the client has received
	sent  []trackingStep
}

// trackingStep is a command that was sent, and whose reply has not been read yet.
type trackingStep struct {
	read  []string // the keys whose values are in the reply and may be cached
	wrote string   // a key that the command changes
	exec  bool     // the values are in the reply to EXEC, which arrives before the invalidations of earlier changes
}

func (m *trackingCache) start(t *testing.T, w *trackingWriter, rnd *rand.Rand) {
	m.t = t
	m.w = w
	m.rnd = rnd
	m.kept = map[string]string{}
	m.c = m.at.dial()
	m.c.do("HELLO 3")
	track := m.track
	if strings.Contains(track, "REDIRECT") {
		m.told = m.at.dial()
		m.told.do("HELLO 3")
		track += " " + strings.TrimPrefix(m.told.do("CLIENT ID"), ":")
	}
	m.own = "own" + strings.TrimPrefix(m.c.do("CLIENT ID"), ":")
	m.c.expect("CLIENT TRACKING ON"+track, "+OK")
}

func (m *trackingCache) run(done chan struct{}) {
	for {
		select {
		case <-done:
			return
		default:
		}
		var lines []string
		for range 1 + m.rnd.IntN(12) {
			lines = append(lines, m.command()...)
		}
		m.c.send(lines...)
		for _, s := range m.sent {
			m.take(s)
		}
		m.sent = m.sent[:0]
		m.listen()
	}
}

// command returns a random command, or several that belong together. It records for take what the replies mean.
func (m *trackingCache) command() []string {
	keys := []string{fmt.Sprint("k", m.rnd.IntN(8)), fmt.Sprint("k", m.rnd.IntN(8)), m.own}
	var lines []string
	keep := true
	caching := map[string]string{" OPTIN": "YES", " OPTOUT": "NO"}[m.track]
	if caching != "" {
		if given := m.rnd.IntN(2) == 0; given {
			lines = append(lines, "CLIENT CACHING "+caching)
			m.sent = append(m.sent, trackingStep{})
			keep = caching == "YES"
		} else {
			keep = caching == "NO"
		}
	}
	add := func(line string, s trackingStep) {
		lines = append(lines, line)
		if !keep {
			s.read = nil
		}
		m.sent = append(m.sent, s)
	}
	switch m.rnd.IntN(8) {
	case 0:
		add("SET "+m.own+" "+fmt.Sprint(m.rnd.IntN(100)), trackingStep{wrote: m.own})
	case 1:
		add("MGET "+strings.Join(keys, " "), trackingStep{read: keys})
	case 2:
		lines = append(lines, "MULTI", "GET "+keys[0], "GET "+keys[1])
		m.sent = append(m.sent, trackingStep{}, trackingStep{}, trackingStep{})
		add("EXEC", trackingStep{read: keys[:2]})
	case 3:
		value := fmt.Sprint(m.rnd.IntN(100))
		lines = append(lines, "MULTI", "SET "+m.own+" "+value, "GET "+keys[0], "GET "+keys[1])
		m.sent = append(m.sent, trackingStep{}, trackingStep{}, trackingStep{}, trackingStep{})
		add("EXEC", trackingStep{read: keys[:2], wrote: m.own, exec: true})
	default:
		k := keys[m.rnd.IntN(3)]
		add("GET "+k, trackingStep{read: []string{k}})
	}
	return lines
}

// take reads the reply to a step, and the invalidations before it, and updates the cache.
func (m *trackingCache) take(s trackingStep) {
	reply := m.c.read()
	for strings.HasPrefix(reply, ">") {
		m.invalidate(reply)
		reply = m.c.read()
	}
	if s.wrote != "" {
		delete(m.kept, s.wrote)
	}
	if len(s.read) == 0 {
		return
	}
	values := []string{reply}
	if strings.HasPrefix(reply, "[") {
		values = strings.Split(strings.Trim(reply, "[]"), " ")
	}
	values = values[len(values)-len(s.read):]
	if m.told != nil {
		// The order between two connections is undefined, so invalidations that are already on their way may belong to these
		// values.
		m.listen()
		return
	}
	for i, key := range s.read {
		m.kept[key] = values[i]
		if n := commandOf(key, values[i]); n > m.bound {
			m.bound = n
		}
	}
	if !s.exec {
		m.check(reply)
	}
}

// commandOf returns the number of the command that wrote a value, or 0 if the value does not have one.
func commandOf(key, value string) int {
	if strings.HasPrefix(key, "own") {
		return 0
	}
	number, _, _ := strings.Cut(value, ":")
	n, _ := strconv.Atoi(number)
	return n
}

// check checks that no cached value was changed by a command up to bound.
func (m *trackingCache) check(reply string) {
	for key, value := range m.kept {
		if n := commandOf(key, value); n > 0 {
			if later := m.w.later(key, n, m.bound); later > 0 {
				m.t.Errorf("tracking%s: %s is still cached with the value of command %d after the reply %.60q, although command %d had changed it", m.track, key, n, reply, later)
			}
		}
	}
}

func (m *trackingCache) invalidate(push string) {
	keys, ok := strings.CutPrefix(push, ">[invalidate ")
	switch {
	case !ok:
		m.t.Errorf("received the push %s, want only invalidations", push)
	case keys == "(nil)]":
		clear(m.kept)
	default:
		for key := range strings.SplitSeq(strings.Trim(keys, "[]"), " ") {
			delete(m.kept, key)
		}
	}
}

// listen reads the invalidations that have arrived so far.
func (m *trackingCache) listen() {
	c := m.c
	if m.told != nil {
		c = m.told
	}
	c.send("PING now")
	for reply := c.read(); reply != "now"; reply = c.read() {
		m.invalidate(reply)
	}
}

// compare checks, after the last write, that all cached values are equal to those of the node. It also checks that the client is
// notified of a change of a key that it reads now.
func (m *trackingCache) compare() {
	m.at.cluster.catchUp()
	m.listen()
	other := m.at.dial()
	for key, value := range m.kept {
		if now := other.do("GET " + key); now != value {
			m.t.Errorf("tracking%s: %s is cached as %.20s, but is %.20s", m.track, key, value, now)
		}
	}
	m.c.send("CLIENT CACHING YES", "GET k1")
	m.c.read()
	for reply := m.c.read(); strings.HasPrefix(reply, ">"); reply = m.c.read() {
	}
	m.kept = map[string]string{"k1": ""}
	m.w.c.do("SET k1 other")
	m.at.cluster.catchUp()
	m.listen()
	if _, kept := m.kept["k1"]; kept {
		m.t.Errorf("tracking%s: there was no invalidation for a key that was read and changed", m.track)
	}
}
