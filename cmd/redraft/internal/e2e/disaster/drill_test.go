package disaster

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects/objectstest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// maxLoss is the default of backup-interval, plus the time that a round may take on a busy machine.
const maxLoss = 12 * time.Second

// A writer sets the keys NAME:0, NAME:1 and so on, each after the one before was acknowledged.
type writer struct {
	name        string
	sent, acked []time.Time // for each key
}

func (w *writer) key(i int) string { return w.name + ":" + strconv.Itoa(i) }

// run writes until stop is closed. After an error it connects to the next node, and retries.
func (w *writer) run(t *harness.T, addrs []string, stop <-chan struct{}) {
	var conn *client.Conn
	for next := 0; ; {
		select {
		case <-stop:
			if conn != nil {
				_ = conn.Close()
			}
			return
		case <-time.After(harness.Size(100*time.Millisecond, 2*time.Millisecond)):
		}
		if conn == nil {
			next++
			conn, _ = t.Connect(addrs[next%len(addrs)])
			continue
		}
		i := len(w.acked)
		if len(w.sent) == i {
			w.sent = append(w.sent, time.Now())
		}
		if _, err := conn.Do("SET", w.key(i), strings.Repeat("v", 100)); err != nil {
			_ = conn.Close()
			conn = nil
			continue
		}
		w.acked = append(w.acked, time.Now())
	}
}

// restored returns how many of the writer's keys a cluster has. They must be the first ones, even if they are in different groups.
func (w *writer) restored(p *harness.Node) (n int) {
	p.T.Helper()
	const batch = 1000
	for first := 0; first < len(w.sent); first += batch {
		words := []string{"MGET"}
		for i := first; i < min(first+batch, len(w.sent)); i++ {
			words = append(words, w.key(i))
		}
		for i, value := range p.Must(words...).([]any) {
			if value != nil && first+i != n {
				p.T.Fatalf("%s is missing, but %s is there", w.key(n), w.key(first+i))
			}
			if value != nil {
				n++
			}
		}
	}
	return n
}

// startWriters starts the load. The writers may be examined after stop has returned.
func (s *site) startWriters() (writers []*writer, stop func()) {
	var addrs []string
	for _, p := range s.Nodes {
		addrs = append(addrs, p.Addr)
	}
	stopping := make(chan struct{})
	var running sync.WaitGroup
	for i := range harness.Size(1, 8) {
		w := &writer{name: "writer" + strconv.Itoa(i)}
		writers = append(writers, w)
		running.Go(func() { w.run(s.t, addrs, stopping) })
	}
	stop = sync.OnceFunc(func() {
		close(stopping)
		running.Wait()
	})
	s.t.Cleanup(stop)
	return writers, stop
}

// writeFeatures writes one of everything that is not a plain key.
func writeFeatures(p *harness.Node) {
	p.T.Helper()
	p.Must("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('echo', function(keys, args) return args[1] end)")
	p.Must("SET", "large", strings.Repeat("x", 1<<20))
	p.MustAll("ACL SETUSER alice on >secret ~* +get", "CONFIG SET notify-keyspace-events Ex", "SET session data EX 100000",
		"FT.CREATE products PREFIX 1 product: SCHEMA color TAG", "HSET product:1 color red", "HSET product:2 color red stock 5",
		"HEXPIRE product:2 100000 FIELDS 1 stock", "XADD events 1-1 kind order", "XGROUP CREATE events workers 0", "JSON.SET doc $ [1,2]",
		"SELECT 3", "SET elsewhere yes")
}

// expectFeatures checks what writeFeatures has written. expires is the expiry time that the key "session" had.
func (s *site) expectFeatures(p *harness.Node, expires string) {
	s.t.Helper()
	expect(p, "hello", "FCALL", "echo", "0", "hello")
	expect(p, "1048576", "STRLEN", "large")
	expect(p, "OK", "ACL", "DRYRUN", "alice", "GET", "any")
	expect(p, "[notify-keyspace-events xE]", "CONFIG", "GET", "notify-keyspace-events")
	expect(p, expires, "PEXPIRETIME", "session")
	expect(p, "[1]", "HPERSIST", "product:2", "FIELDS", "1", "stock")
	expect(p, "[[events [[1-1 [kind order]]]]]", "XREADGROUP", "GROUP", "workers", "one", "STREAMS", "events", ">")
	expect(p, "[1,2]", "JSON.GET", "doc")
	p.MustAll("AUTH alice secret", "GET session")
	harness.NewPipeline(s.t, p, "{tag}").Run("SELECT 3", "OK", "GET elsewhere", "yes")
	s.await("the search index", func() error {
		found, err := p.Ask("FT.SEARCH", "products", "@color:{red}", "LIMIT", "0", "0")
		if err == nil && fmt.Sprint(found) != "[2]" {
			err = fmt.Errorf("found %v", found)
		}
		return err
	})
}

// A drill destroys a cluster under load, and starts new nodes from the bucket alone.
type drill struct {
	nodes   int
	sharded bool
	// toTime restores to a time in the middle of the load. With faults, leaders are killed and the store is down for a while first.
	toTime, faults bool
}

// TestDrill runs the drill of docs/disaster-recovery.md. In its long form, with processes, it prints the figures in
// docs/reference/bucket.md.
func TestDrill(t *testing.T) {
	for name, d := range map[string]drill{
		"one-group":         {nodes: 3},
		"one-group-to-time": {nodes: 3, toTime: true},
		"one-group-faults":  {nodes: 3, faults: true},
		"sharded":           {nodes: 6, sharded: true},
		"sharded-to-time":   {nodes: 6, sharded: true, toTime: true},
		"sharded-faults":    {nodes: 6, sharded: true, faults: true},
	} {
		isCovered := d.toTime != d.sharded && !d.faults // CI runs the drills that have the most steps for their cost
		if harness.Nightly() || isCovered || (d.faults && !d.sharded) {
			t.Run(name, func(t *testing.T) { harness.Simulated(t, d.run) })
		}
	}
}

func (d drill) run(t *harness.T) {
	s := newSite(t)
	s.start(s.newNodes(d.nodes)...)
	writeFeatures(s.Nodes[0])
	expires := fmt.Sprint(s.Nodes[0].Must("PEXPIRETIME", "session"))
	writers, stop := s.startWriters()
	if d.sharded {
		s.Spread()
	}
	s.awaitUploaded()
	if d.faults {
		s.suffer()
	}
	time.Sleep(3 * time.Second)
	target := now()
	s.awaitUploaded()
	time.Sleep(9 * time.Second) // until just before the next round, which is the worst moment
	destroyed := time.Now()
	s.destroy()
	stop()

	flags := s.restoreFlags()
	if d.toTime {
		flags = append(flags, "--backup-restore-time", format(target))
	}
	began := time.Now()
	s.start(s.newNodes(d.nodes, flags...)...)
	took := time.Since(began)
	p := s.Nodes[1]
	var lost time.Duration
	keys := 0
	for _, w := range writers {
		n := w.restored(p)
		keys += n
		if n < len(w.acked) {
			lost = max(lost, destroyed.Sub(w.acked[n]))
		}
		const slack = 50 * time.Millisecond // between the log's clock and that of the test
		isShort := n < len(w.acked) && w.acked[n].Before(target.Add(-slack))
		isLong := n > 0 && w.sent[n-1].After(target.Add(slack))
		if d.toTime && (isShort || isLong) {
			t.Errorf("%s has %d keys, which is not its state at %v", w.name, n, target)
		}
	}
	if d.toTime {
		t.Logf("restored %d keys to the target time; the new nodes served clients after %.1f s", keys, took.Seconds())
	} else {
		t.Logf("restored %d keys, and lost %.1f s of writes; the new nodes served clients after %.1f s", keys, lost.Seconds(), took.Seconds())
	}
	if !d.toTime && lost > maxLoss {
		t.Errorf("%v of writes are lost", lost)
	}
	s.expectFeatures(p, expires)
	if d.sharded {
		s.Settle()
		s.expectShards(d.nodes)
	}

	// The new cluster takes the old one's place in the bucket.
	s.awaitUploaded()
	listed := t.ExpectRun(0, "restore --list --from "+s.url, "replaced by", "running")
	for line := range strings.Lines(listed) { // both ends of each period of the old cluster
		if columns := strings.Fields(line); strings.Contains(line, "replaced by") {
			for _, at := range columns[1:3] {
				t.ExpectRun(0, "check "+s.url+s.keyFlag()+" --branch "+columns[0]+" --to-time "+at, "OK")
			}
		}
	}
	t.ExpectRun(0, "check "+s.url+s.keyFlag(), fmt.Sprintf("Restored %d keys", p.Must("DBSIZE").(int64)+1), "OK")
	for _, name := range s.objects("/group-") {
		if !strings.HasSuffix(name, ".age") {
			t.Errorf("%s is not encrypted", name)
		}
	}
}

// suffer kills leaders, and then takes the store away for longer than the lease lasts. The logs are truncated meanwhile.
func (s *site) suffer() {
	for range 2 {
		leader := s.RootLeader()
		leader.Kill()
		s.awaitUploaded()
		leader.Start().Ready()
	}
	end := s.bucket.Inject(objectstest.Outage())
	began := time.Now()
	for range 40 {
		s.Nodes[0].MustEventually("SET", "filler", strings.Repeat("x", 1<<20))
	}
	time.Sleep(harness.Size(35*time.Second, 10*time.Minute) - time.Since(began))
	for _, p := range s.Nodes {
		if age := p.Figure("persistence", "bucket_restorable_age_seconds"); age < 30 {
			s.t.Errorf("%s reports the age %d", p.Name, age)
		}
		p.AwaitInfo("bucket_last_status", "err")
	}
	end()
	s.awaitUploaded()
}

// expectShards checks that n data groups have slots and keys, and that group 0 has no slots.
func (s *site) expectShards(n int) {
	s.t.Helper()
	groups := s.Groups()
	if len(groups) != n+1 || !groups[0].Slots.IsEmpty() {
		s.t.Fatalf("want %d data groups: %v", n, groups)
	}
	for _, g := range groups[1:] {
		if share := g.Slots.Len() * n; share < 16000 || share > 17000 {
			s.t.Errorf("uneven slots: %v", groups)
		}
	}
}
