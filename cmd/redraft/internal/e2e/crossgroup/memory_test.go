package crossgroup

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestCopiesKeepToMaxMemory: commands that copy or move values into a group take it beyond maxmemory by at most one value, however many
// of them run at once.
func TestCopiesKeepToMaxMemory(t *testing.T) {
	const clients, size = 40, 50_000
	harness.Simulated(t, func(t *harness.T) {
		p := newPlace(t, t.StartSpread(4, harness.AvoidElections()...), "memory")
		c := p.connect(p.node)
		c.run(fmt.Sprintf("SETRANGE @source %d x", size-1), fmt.Sprint(size))
		limit := p.usedMemory() + 10*size
		c.run(fmt.Sprint("CONFIG SET maxmemory ", limit), "OK")
		done := make(chan error)
		for i := range clients {
			go func() {
				_, err := p.node.Ask("COPY", p.keys.Replace("@source"), p.keys.Replace(fmt.Sprint("#", i)))
				done <- err
			}()
		}
		copies := 0
		for range clients {
			if err := <-done; err == nil {
				copies++
			} else if !strings.Contains(err.Error(), "OOM") {
				t.Error(err)
			}
		}
		if copies == 0 || copies > 11 {
			t.Errorf("%d copies were stored, with room for 10", copies)
		}
	})
}

// usedMemory returns the largest used_memory among the nodes.
func (p *place) usedMemory() (most int) {
	for _, n := range p.cluster.Nodes {
		_, rest, _ := strings.Cut(fmt.Sprint(n.Must("INFO", "memory")), "used_memory:")
		bytes, _ := strconv.Atoi(strings.Fields(rest)[0])
		most = max(most, bytes)
	}
	return most
}

// TestWritesAcrossGroupsEvictOnlyIfTheyFit: a group does not evict its keys with a TTL for a value that its other keys leave no room for.
func TestWritesAcrossGroupsEvictOnlyIfTheyFit(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		p := newPlace(t, t.StartSpread(4, harness.AvoidElections()...), "volatile")
		c := p.connect(p.node)
		c.run("SETRANGE @source 599999 x", "600000", "SETRANGE #lasting 2999999 x", "3000000", "SET #small value EX 1000", "OK")
		c.run(fmt.Sprint("CONFIG SET maxmemory-policy volatile-lru maxmemory ", p.usedMemory()+300_000), "OK")
		time.Sleep(3 * time.Second) // simulated; the leaders learn the sizes of the groups that they have no copy of
		long := strings.Repeat("x", 800_000)
		for _, line := range []string{"COPY @source #large", "SORT @none STORE #none", "MSET @other value #large " + long} {
			_, err := p.node.Ask(strings.Fields(p.keys.Replace(line))...)
			if fits := strings.HasPrefix(line, "SORT"); fits != (err == nil) || (!fits && !strings.Contains(err.Error(), "would not fit")) {
				t.Errorf("%.30s: got %v", line, err)
			}
		}
		c.run("EXISTS #small #large @other", "1", "COPY @source #lasting REPLACE", "1", "COPY @source #large", "1")
	})
}

// TestCopiesAcrossGroupsWaitForEvictions: copies succeed, and the evictions keep up with them.
func TestCopiesAcrossGroupsWaitForEvictions(t *testing.T) {
	const copies = 50
	harness.Simulated(t, func(t *harness.T) {
		p := newPlace(t, t.StartSpread(4, harness.AvoidElections()...), "evictions")
		c := p.connect(p.node)
		c.run("SETRANGE @source 499999 x", "500000", "SETRANGE #source 499999 x", "500000")
		limit := p.usedMemory() + 8<<20
		c.run(fmt.Sprint("CONFIG SET maxmemory-policy volatile-ttl maxmemory ", limit), "OK")
		for round, routes := range [][]string{{"@#"}, {"@@"}, {"@@", "##"}} { // the last pipeline could run as one bundle
			var lines []string
			for i := range copies {
				route := routes[i%len(routes)]
				key := fmt.Sprintf("%s%d-%d", route[1:], round, i)
				lines = append(lines, "COPY "+route[:1]+"source "+key, "EXPIRE "+key+" 1000")
			}
			c.send(lines...)
			most := 0
			for range copies {
				c.expect("1", "1")
				most = max(most, p.usedMemory())
			}
			if most > limit+6<<20 {
				t.Errorf("the copies %s took the memory to %d bytes, with a limit of %d", routes, most, limit)
			}
		}
	})
}

// TestBundlesWaitForEvictions: a pipeline across groups keeps to maxmemory even if nobody can tell beforehand how much it stores.
func TestBundlesWaitForEvictions(t *testing.T) {
	const commands = 60
	harness.Simulated(t, func(t *harness.T) {
		p := newPlace(t, t.StartSpread(4, harness.AvoidElections()...), "bundles")
		c := p.connect(p.node)
		limit := p.usedMemory() + 8<<20
		c.run(fmt.Sprint("CONFIG SET maxmemory-policy allkeys-lru maxmemory ", limit), "OK")
		const script = "EVAL redis.call('setrange',KEYS[1],999999,'x');return({ok='OK'}) 1 %s"
		c.run(fmt.Sprintf(script, "@first"), "OK", fmt.Sprintf(script, "#first"), "OK") // the nodes learn that it writes
		for _, format := range []string{script, "CMS.INITBYDIM %s 750000 1"} {
			for _, n := range []int{8, commands} {
				var lines []string
				for i := range n {
					lines = append(lines, fmt.Sprintf(format, fmt.Sprint("@#"[i%2:][:1], format[:3], n, "-", i)))
				}
				c.send(lines...)
				most := 0
				for range lines {
					c.expect("OK")
					most = max(most, p.usedMemory())
				}
				if most > limit+9<<20 {
					t.Errorf("%d times %.13s took the memory to %d bytes, with a limit of %d", n, format, most, limit)
				}
			}
		}
	})
}

// TestBundlesOutlastRequestTimeout: a client waits for its pipeline as long as the evictions let that advance.
func TestBundlesOutlastRequestTimeout(t *testing.T) {
	const commands, requestTimeout = 60, 2 * time.Second
	harness.AlwaysSimulated(t, func(t *harness.T) {
		p := newPlace(t, t.StartSpread(4, harness.AvoidElections("--request-timeout", fmt.Sprint(requestTimeout.Milliseconds()))...), "slow")
		c := p.connect(p.node)
		c.run(fmt.Sprint("CONFIG SET maxmemory-policy allkeys-lru maxmemory ", p.usedMemory()+8<<20), "OK")
		for _, n := range p.cluster.Nodes {
			defer n.Delay(50 * time.Millisecond)()
		}
		var lines []string
		for i := range commands {
			lines = append(lines, fmt.Sprintf("SETRANGE %s%d 999999 x", "@#"[i%2:][:1], i))
		}
		began := time.Now()
		c.send(lines...)
		for range lines {
			c.expect("1000000")
		}
		if took := time.Since(began); took < 2*requestTimeout {
			t.Errorf("the pipeline took only %v, so it has not tested the timeout", took)
		}
	})
}

// TestGroupsDoNotFillTheSameMemory: two groups that grow quickly keep to maxmemory together, even if a leader has no copy of the other one.
func TestGroupsDoNotFillTheSameMemory(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		p := newPlace(t, t.StartSpread(4, harness.AvoidElections()...), "surge")
		limit := p.usedMemory() + 8<<20
		p.node.Must("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", fmt.Sprint(limit))
		value := strings.Repeat("x", 200_000)
		most := 0
		for i := range 80 {
			p.node.Must("SET", p.keys.Replace(fmt.Sprint("@#"[i%2:][:1], i)), value)
			most = max(most, p.usedMemory())
		}
		if most > limit+2<<20 {
			t.Errorf("the memory reached %d bytes, with a limit of %d", most, limit)
		}
	})
}

// TestLongRequestsEvictNothing: a command that stores nothing costs no keys, even if it is longer than maxmemory.
func TestLongRequestsEvictNothing(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		p := newPlace(t, t.StartSpread(4, harness.AvoidElections()...), "long")
		c := p.connect(p.node)
		c.run("SET @kept value", "OK", "SET #kept value", "OK")
		c.run(fmt.Sprint("CONFIG SET maxmemory-policy allkeys-lru maxmemory ", p.usedMemory()+1<<20), "OK")
		long := strings.Repeat("x", 4<<20)
		for _, line := range []string{"DEL @" + long, "DEL #" + long, "DEL @" + long + " #" + long, "PUBLISH channel " + long} {
			p.node.Must(strings.Fields(p.keys.Replace(line))...)
			if left := p.node.Must("DBSIZE"); fmt.Sprint(left) != "2" {
				t.Errorf("%.8s of %d bytes has left %v of 2 keys", line, len(line), left)
			}
			c.run("SET @kept value", "OK", "SET #kept value", "OK")
		}
	})
}
