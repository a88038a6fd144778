package faults

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/history"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// leastRate is the minimum average number of answers per second. A run with fewer proves nothing.
const leastRate = 300

// The same for a spread run, in which every client soon waits if one of the groups has no leader. In addition, the slots that clients use
// must have moved leastMoves times.
const (
	leastSpreadRate = 100
	leastMoves      = 5
)

// Run is one run of a series. Its seed and number determine its kind, the size of the cluster, its settings, and all random
// choices of the injector and the clients.
type Run struct {
	Bin      string // path of the program
	Kind     Kind
	Seed     uint64
	Number   int
	Duration time.Duration // how long the clients are at work

	oldBin string // path of an older program for some of the nodes; empty for none

	size     int  // of the cluster
	smallLog bool // snapshots are taken often, and the log is short
	boltdb   bool
	// ballast is the number of additional keys in a run with small logs. They make a snapshot take longer.
	ballast int
	// noExpiry means that no key has a time to live. A leader that is left behind delays its linearizable reads while keys are due
	// to expire, which would hide other bugs of reads.
	noExpiry bool
	// clusterMode means that some nodes of a spread run redirect their clients.
	clusterMode bool

	history  *history.History
	cluster  *cluster
	injector *injector
	finals   map[string]string // final values of the keys that only grow
	operator *operator         // of a spread run
	digests  map[int]string    // of the slots with keys, at the start of a spread run
	queue    [queueClients]queueLog
	bulk     bulkClients
	search   searchClients
	once     onceClients

	lastingSince time.Time // just before the lasting keys were stored; see storeLasting

	rate       float64  // answers a second
	violations []string // what clients observed or nodes did that is wrong
}

// NewRun returns the run with a number in the series of a seed. The first runs of a series go
// through all kinds with three nodes and short logs, the next with five. Spread runs have three, five and six nodes in turn.
func NewRun(kinds []Kind, seed uint64, number int, lasts time.Duration) *Run {
	turn := number / len(kinds)
	coin := rand.New(rand.NewPCG(seed, uint64(number)<<8+255))
	lasting := coin.IntN(2) == 0
	ballast := []int{0, 0, 0, 20_000}[coin.IntN(4)]
	r := &Run{Seed: seed, ballast: ballast, Number: number, Kind: kinds[number%len(kinds)], Duration: lasts,
		size: 3 + 2*(turn%2), smallLog: turn/2%2 == 0, boltdb: turn%3 == 1, finals: map[string]string{}}
	r.noExpiry = lasting && !r.Kind.wrongClocks
	if r.Kind.lateSnapshot {
		r.ballast = 0 // the timeout of a snapshot grows with its size
	}
	if r.Kind.spread {
		r.size = []int{3, 5, 6}[(number%len(kinds)+turn)%3]
		r.clusterMode = coin.IntN(3) == 0 && r.ballast == 0 // the script for the ballast uses many slots
	}
	return r
}

// Name returns the run's number, kind and size.
func (r *Run) Name() string { return fmt.Sprintf("%03d-%s-%d", r.Number, r.Kind.Name, r.size) }

// Violations returns what went wrong, one per line: a wrong answer to a client, or a mistake of a node.
func (r *Run) Violations() []string { return r.violations }

// Inconclusive returns why a run without violations proves nothing, or an empty string if it counts.
func (r *Run) Inconclusive() string {
	switch {
	case r.history == nil:
		return "it did not begin"
	case r.Kind.impatient && len(r.injector.abandoned) == 0:
		return "no client gave up on a write"
	case r.Kind.rolling && r.injector.replaced < leastReplacements:
		return fmt.Sprintf("less than %d replacements", leastReplacements)
	case r.Kind.lateSnapshot && r.injector.lateSnapshots == 0:
		return "no snapshot was late"
	case r.Kind.bulk && r.bulk.acknowledged() < leastBulk:
		return fmt.Sprintf("less than %d large writes", leastBulk)
	case !r.Kind.spread && r.rate < leastRate:
		return fmt.Sprintf("less than %d op/s", leastRate)
	case r.Kind.spread && (r.rate < leastSpreadRate || r.operator.moves < leastMoves):
		return fmt.Sprintf("less than %d op/s or %d moves", leastSpreadRate, leastMoves)
	case r.search.enabled && r.search.answered < leastSearches:
		return fmt.Sprintf("less than %d searches", leastSearches)
	case r.once.retries.enabled && r.once.totals.tokens.Writes < leastTokens:
		return fmt.Sprintf("less than %d tokens", leastTokens)
	}
	return ""
}

// Steps returns the number of faults at each step of a move.
func (r *Run) Steps() map[string]int {
	if r.injector == nil {
		return nil
	}
	return r.injector.stepped
}

// Verdict returns a summary of the run in one line.
func (r *Run) Verdict() string {
	if r.history == nil {
		return "left out"
	}
	verdict := "ok"
	if len(r.violations) > 0 {
		verdict = fmt.Sprintf("%d violations, the first: %.200s", len(r.violations), r.violations[0])
	} else if void := r.Inconclusive(); void != "" {
		verdict = "does not count: " + void
	}
	if r.cluster.noTCP != nil {
		verdict += "; by proxies, not by TCP: " + r.cluster.noTCP.Error()
	}
	verdict = r.once.report() + "; " + verdict
	if r.oldBin != "" {
		verdict = fmt.Sprintf("old at the end: %v; %s", r.cluster.oldNodes(), verdict)
	}
	if r.Kind.impatient {
		verdict = fmt.Sprintf("%d abandoned writes; %s", len(r.injector.abandoned), verdict)
	}
	if r.Kind.bulk {
		verdict = fmt.Sprintf("%d large writes; %s", r.bulk.acknowledged(), verdict)
	}
	if r.injector.cloned != (cloneCounts{}) {
		verdict = fmt.Sprintf("%v; %s", r.injector.cloned, verdict)
	}
	if r.Kind.rolling {
		verdict = fmt.Sprintf("%d replacements; %s", r.injector.replaced, verdict)
	}
	if r.Kind.spread {
		moved := r.history.Count(func(e *history.Event) bool { return strings.HasPrefix(e.Answer, "MOVED") })
		verdict = fmt.Sprintf("%d moves, %d redirections, %d pushes, faults at the steps %v; %s",
			r.operator.moves, moved, len(r.queue[0].pushed), slices.Sorted(maps.Keys(r.Steps())), verdict)
	}
	all := r.history.Count(func(*history.Event) bool { return true })
	open := r.history.Count(func(e *history.Event) bool { return e.Outcome == history.Unknown })
	pipelined := r.history.Count(func(e *history.Event) bool { return e.Seq != 0 && e.Outcome == history.Acknowledged })
	return fmt.Sprintf("%d faults, %.0f op/s, %d events, %d pipelined, %d unknown, %d values that grow, %d searches, %d index builds; %s",
		r.injector.count, r.rate, all, pipelined, open, len(r.finals), r.search.answered, r.search.builds, verdict)
}

// options returns the nodes' flags and disks.
func (r *Run) options() clusterOptions {
	o := clusterOptions{bin: r.Bin, size: r.size, tcp: r.Kind.tcp, disk: r.Kind.disk, power: r.Kind.power, spread: r.Kind.spread,
		wrongClocks: r.Kind.wrongClocks, old: r.oldBin, args: []string{"--enable-debug-command", "yes"}}
	if r.Kind.spread {
		o.clusterMode = r.clusterMode
		o.args = append(o.args, "--loglevel", "debug")
	}
	if r.Kind.small() {
		coin := rand.New(rand.NewPCG(r.Seed, uint64(r.Number)<<8+254))
		entries := r.Kind.snapshots[coin.IntN(len(r.Kind.snapshots))]
		o.args = append(o.args, "--snapshot-entries", entries, "--repl-backlog-size", "16kb", "--loglevel", "debug")
		o.rate = []string{"", "100mbit", "20mbit"}[coin.IntN(3)]
	} else if r.smallLog {
		o.args = append(o.args, "--snapshot-entries", "200")
	}
	if r.oldBin == "" && (r.Seed+uint64(r.Number))%2 == 0 {
		o.args = append(o.args, "--redis-version", "8.6")
	}
	if r.boltdb && !r.Kind.small() {
		o.args = append(o.args, "--log-store", "boltdb")
	}
	return o
}

// Play starts the cluster, runs clients while faults are injected, waits until all nodes have recovered, and checks the results.
// An error means that the run was not possible, for instance for lack of permission (os.ErrPermission). Violations returns what
// went wrong. The caller must call Close.
func (r *Run) Play() error {
	rnd := rand.New(rand.NewPCG(r.Seed, uint64(r.Number)<<8))
	c, err := newCluster(rnd, r.options())
	r.cluster = c
	if err != nil {
		return err
	}
	if err := r.once.prepare(r); err != nil {
		return err
	}
	if err := r.prepareSearch(); err != nil {
		return err
	}
	if r.Kind.small() && r.ballast > 0 {
		if _, err := c.askLeader("ballast", "EVAL", "for i=1,"+strconv.Itoa(r.ballast)+" do redis.call('SET','ballast:'..i,i) end", "0"); err != nil {
			return err
		}
	}
	if r.Kind.wrongClocks {
		if err := r.storeLasting(); err != nil {
			return err
		}
	}
	if r.Kind.bulk {
		if err := r.storeLargeKeys(); err != nil {
			return err
		}
	}
	if r.Kind.spread {
		if err := r.prepareSpread(); err != nil || len(r.violations) > 0 {
			return err
		}
	}
	began := time.Now()
	r.history = &history.History{Began: began}
	r.injector = &injector{cluster: c, rnd: rnd, until: began.Add(r.Duration)}
	stop := r.startClients()
	err = r.injector.run(r.Kind)
	stop()
	answered := r.history.Count(func(e *history.Event) bool { return e.Outcome == history.Acknowledged && e.Client < workers })
	r.rate = float64(answered) / (time.Since(began) - r.injector.outage).Seconds()
	r.search.answered = r.history.Count((*history.Event).Searched)
	if err != nil {
		return err
	}
	r.check()
	return nil
}

// check ends all faults, waits until the nodes have recovered, and records the violations.
func (r *Run) check() {
	c := r.cluster
	r.addViolation(r.injector.violations)
	if !r.addViolation(c.heal()) {
		r.addViolation(r.once.retries.check(c, &r.once.totals))
		r.addViolation(c.agree())
		time.Sleep(ttlMost + ttlMost/5 + time.Second) // every deadline has passed then
		if r.Kind.wrongClocks {
			r.addViolation(r.checkLasting())
		}
		r.checkAbandoned()
		r.readAll()
		if r.Kind.bulk {
			r.checkBulk()
		}
		r.violations = append(r.violations, r.history.Check(r.finals, r.Kind.clocks)...)
		if r.Kind.spread {
			r.checkQueue()
			r.checkGroups()
		}
		r.addViolation(r.once.feed.check(c, &r.once.totals))
	}
	for _, n := range c.nodes {
		r.addViolation(n.CheckLog())
		r.addViolation(n.Failure())
	}
}

// addViolation records an error as a violation, and reports whether there was one.
func (r *Run) addViolation(err error) bool {
	if err != nil && !slices.Contains(r.violations, err.Error()) {
		r.violations = append(r.violations, err.Error())
	}
	return err != nil
}

// Close ends the nodes and removes their files.
func (r *Run) Close() error {
	if r.cluster == nil {
		return errors.New("the run has not begun")
	}
	r.once.feed.close()
	return r.cluster.close()
}

// startClients starts the clients. stop ends them and waits for them.
func (r *Run) startClients() (stop func()) {
	nodes := r.cluster.addresses()
	announced := map[string]string{}
	for name, n := range r.cluster.announced {
		announced[name] = n.Addr
	}
	end, running := new(atomic.Bool), new(sync.WaitGroup)
	client := func(i int) *worker {
		seed := rand.NewPCG(r.Seed, uint64(r.Number)<<8+uint64(i)+1)
		return &worker{id: i, rnd: rand.New(seed), nodes: nodes, dial: r.cluster.network.Dial, h: r.history, end: end,
			late: i >= workers && i < firstPipeliner, noExpiry: r.noExpiry, tagged: r.Kind.spread, searches: r.search.enabled,
			announced: announced}
	}
	if r.Kind.spread {
		r.operator = &operator{rnd: rand.New(rand.NewPCG(r.Seed, uint64(r.Number)<<8+252)), nodes: nodes, dial: r.cluster.network.Dial,
			end: end, reshape: r.Kind.reshape}
		running.Go(r.operator.run)
		for i := range r.queue {
			running.Go(func() { r.queue[i] = client(workers + lateReaders + i).useQueue(i == 0) })
		}
	}
	if r.Kind.bulk {
		r.bulk.start(running, func(i int) *worker { return client(firstBulkClient + i) })
	}
	for i := range workers {
		running.Go(func() { client(i).run((*worker).draw, 3*time.Millisecond) })
	}
	if r.search.enabled {
		r.search.start(running, func(i int) *worker { return client(firstSearcher + i) })
	}
	ctx, cancel := context.WithCancel(context.Background())
	for _, p := range newPipeliners(firstPipeliner, client) {
		running.Go(func() { p.run(ctx) })
	}
	r.once.retries.start(ctx, running, client)
	r.once.feed.start(ctx, running, client(variedClient))
	for i := range lateReaders {
		running.Go(func() { client(workers + i).readLate(nodes[i%len(nodes)]) })
	}
	for i := range smallWriters {
		name := "small:" + strconv.Itoa(i)
		if r.Kind.spread {
			name += "{" + busyTag(i) + "}"
		}
		if r.Kind.small() {
			running.Go(func() {
				fill(r.cluster.network.Dial, nodes, end, r.once.feed.admit, name, strings.Repeat("x", 4096), 0)
			})
		}
	}
	if r.Kind.large > 0 {
		running.Go(func() {
			fill(r.cluster.network.Dial, nodes, end, r.once.feed.admit, "large", strings.Repeat("x", r.Kind.large), 20*time.Millisecond)
		})
	}
	if r.Kind.costly {
		running.Go(func() {
			sendCostly(rand.New(rand.NewPCG(r.Seed, uint64(r.Number)<<8+253)), r.cluster.network.Dial, nodes, end)
		})
	}
	return func() {
		end.Store(true)
		cancel()
		running.Wait()
	}
}

// readAll reads every key on every node that does not redirect.
func (r *Run) readAll() {
	for _, n := range r.cluster.nodes {
		if slices.Contains(n.Args, "--cluster-enabled") {
			continue
		}
		if err := r.readFrom(n); err != nil {
			r.addViolation(fmt.Errorf("%s after the run: %w", n.ID, err))
		}
	}
}

func (r *Run) readFrom(n *node.Node) error {
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	conn, err := n.Dialer.Dial(ctx, n.Addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	if _, err := conn.Do("RAFT", "CONSISTENCY", "linearizable"); err != nil {
		return err
	}
	number := r.history.Connection()
	read := func(words ...string) (string, error) {
		e := &history.Event{Conn: number, Node: n.Addr, Level: "linearizable", Words: words, AfterExpiry: true}
		err := await(fmt.Sprint(words), func() error {
			conn.SetDeadline(time.Now().Add(waitTimeout))
			e.Called = time.Since(r.history.Began)
			answer, err := conn.Do(spellOut(words)...)
			e.Returned = time.Since(r.history.Began)
			e.Answer = history.AnswerText(e.Verb(), answer, err)
			return err
		})
		r.history.Add(e)
		return e.Answer, err
	}
	for _, words := range r.finalSearches() {
		if _, err := read(words...); err != nil {
			return err
		}
	}
	for _, prefix := range []string{"text:", "log:", "count:", "hash:", "hcount:"} {
		for _, key := range r.history.Keys(prefix) {
			words := []string{"GET", key}
			switch prefix {
			case "hash:":
				words = []string{"HGETALL", key}
			case "hcount:":
				words = []string{"HGET", key, "n"}
			}
			value, err := read(words...)
			if err != nil {
				return err
			}
			if prefix != "text:" && prefix != "hash:" {
				r.final(n, key, value)
			}
		}
	}
	return nil
}

// final records the final value of a key on a node. It must be the same on all nodes.
func (r *Run) final(n *node.Node, key, value string) {
	if value == "nil" {
		value = ""
	}
	if had, ok := r.finals[key]; ok && had != value {
		r.addViolation(fmt.Errorf("%s: %q on %s and %q on another node", key, value, n.ID, had))
	}
	r.finals[key] = value
}
