//go:build linux

package operations

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// longestGap is how long after the death of the leader an application must be able to write again.
const longestGap = 3 * time.Second

// TestOperationsStockClients lets applications write through client libraries, and kills the leader three times. The killed node stays
// down until the applications have written again.
func TestOperationsStockClients(t *testing.T) { harness.Processes(t, testOperationsStockClients) }

func testOperationsStockClients(t *harness.T) {
	harness.RequireOperations(t)
	harness.RequirePrograms(t, "redis-cli", "php", "ruby", "perl", "node", "haproxy")
	python := harness.PythonWithRedis(t)
	t.Run("sentinel", func(t *harness.T) {
		nodes, sentinels := startClusterWithSentinels(t)
		failover := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: loopbackAddrs(sentinels)})
		killLeaders(t, nodes, []*application{
			goApplication(t, "go-redis FailoverClient", failover),
			startApplication(t, "redis-py Sentinel", python, "writer.py", "sentinel", sentinels),
			startApplication(t, "php-redis RedisSentinel", "php", "writer.php", "sentinel", sentinels),
			startApplication(t, "ruby-redis sentinels", "ruby", "writer.rb", "sentinel", sentinels),
			startApplication(t, "libredis-perl sentinels", "perl", "writer.pl", "sentinel", sentinels),
			startApplication(t, "node-redis through HAProxy", "node", "writer.js", "plain", []string{startHAProxy(t, nodes).Port()}),
		})
	})
	t.Run("cluster", func(t *harness.T) {
		nodes := t.StartCluster(3, "--cluster-enabled", "yes")
		ports := []string{nodes[0].Port(), nodes[1].Port(), nodes[2].Port()}
		stock := redis.NewClusterClient(&redis.ClusterOptions{Addrs: loopbackAddrs(ports)})
		tuned := redis.NewClusterClient(&redis.ClusterOptions{Addrs: loopbackAddrs(ports), ClusterStateReloadInterval: 500 * time.Millisecond})
		killLeaders(t, nodes, []*application{
			goApplication(t, "go-redis ClusterClient", stock).staysWithDeadNode(),
			goApplication(t, "go-redis ClusterClient, reloading", tuned),
			startApplication(t, "redis-py RedisCluster", python, "writer.py", "cluster", ports),
			startApplication(t, "redis-cli -c", "sh", "writer.sh", "cluster", ports),
			startApplication(t, "php-redis RedisCluster", "php", "writer.php", "cluster", ports),
			startApplication(t, "ruby-redis cluster", "ruby", "writer.rb", "cluster", ports),
			startApplication(t, "node-redis createCluster", "node", "writer.js", "cluster", ports).staysWithDeadNode(),
		})
	})
}

// startClusterWithSentinels starts three nodes, and returns them with their ports for Sentinel's protocol.
func startClusterWithSentinels(t *harness.T) (nodes []*harness.Node, ports []string) {
	t.Helper()
	for i, port := range t.FreePorts(3) {
		ports = append(ports, strconv.Itoa(port))
		p := t.NewNode(fmt.Sprint("node", i+1), "--sentinel-port", ports[i])
		if i > 0 {
			p.Args = append(p.Args, "--join", nodes[0].Addr)
		}
		nodes = append(nodes, p.Start().Ready())
	}
	harness.AwaitVoters(t, nodes[0], 3)
	for _, addr := range loopbackAddrs(ports) {
		redistest.Eventually(t, addr+" to know the other Sentinels", func() error {
			others, err := (&harness.Node{T: t, Addr: addr}).Ask("SENTINEL", "SENTINELS", "mymaster")
			if list, _ := others.([]any); err == nil && len(list) != 2 {
				err = fmt.Errorf("it knows %v", others)
			}
			return err
		})
	}
	return nodes, ports
}

func loopbackAddrs(ports []string) (addrs []string) {
	for _, port := range ports {
		addrs = append(addrs, "127.0.0.1:"+port)
	}
	return addrs
}

// killLeaders kills the leader three times, and prints how long each application could not write. No acknowledged write may be lost.
func killLeaders(t *harness.T, nodes []*harness.Node, applications []*application) {
	gaps := map[*application][]string{}
	measure := func(a *application, killed, since time.Time) {
		wrote := a.awaitWrite(t, killed)
		gaps[a] = append(gaps[a], fmt.Sprintf("%.2f s", wrote.Sub(killed).Seconds()))
		if late := wrote.Sub(since); redistest.TooSlow(late, longestGap) {
			t.Errorf("%s has written again after %v, want at most %v", a.name, late, longestGap)
		}
	}
	for range 3 {
		victim := nodes[harness.Leader(t, nodes)]
		for _, a := range applications {
			a.awaitWrite(t, time.Now())
		}
		killed := time.Now()
		victim.Kill()
		dead := time.Now()
		for _, a := range applications {
			if !a.stays {
				a.awaitWrite(t, dead)
			}
		}
		victim.Start().Ready()
		back := time.Now()
		for _, a := range applications {
			since := killed
			if a.stays {
				since = back
			}
			measure(a, dead, since)
		}
	}
	lead := nodes[harness.Leader(t, nodes)]
	for _, a := range applications {
		note := ""
		if a.stays {
			note = "; it has waited for the killed node"
		}
		t.Logf("%-34s gaps %s; %d writes%s", a.name, strings.Join(gaps[a], ", "), a.checkWrites(t, lead), note)
	}
}

// An application adds numbers to the set that has its name, one after the other.
type application struct {
	name  string
	stays bool // see staysWithDeadNode

	mu     sync.Mutex
	writes []acknowledgedWrite
}

type acknowledgedWrite struct {
	number       int
	began, ended time.Time
}

// staysWithDeadNode marks a library that does not ask for the slots again when a connection fails, so that no server can tell it of
// the new leader. It must write again when the killed node is back. docs/client-libraries.md says what its users can do.
func (a *application) staysWithDeadNode() *application {
	a.stays = true
	return a
}

func (a *application) add(w acknowledgedWrite) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.writes = append(a.writes, w)
}

func (a *application) acknowledged() []acknowledgedWrite {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.writes
}

// awaitWrite waits for a write that started after the given time, and returns when the first such write was acknowledged.
func (a *application) awaitWrite(t *harness.T, after time.Time) (ended time.Time) {
	t.Helper()
	redistest.Eventually(t, a.name+" to write", func() error {
		for _, w := range a.acknowledged() {
			if w.began.After(after) {
				ended = w.ended
				return nil
			}
		}
		return errors.New("no write was acknowledged")
	})
	return ended
}

// checkWrites checks that a node has all acknowledged writes, and returns their number.
func (a *application) checkWrites(t *harness.T, p *harness.Node) int {
	t.Helper()
	writes := a.acknowledged()
	present := map[any]bool{}
	for _, member := range p.Must("SMEMBERS", a.name).([]any) {
		present[member] = true
	}
	for _, w := range writes {
		if !present[strconv.Itoa(w.number)] {
			t.Errorf("%s: the acknowledged write %d is lost", a.name, w.number)
		}
	}
	return len(writes)
}

// goApplication writes with a client of go-redis until the end of the test.
func goApplication(t *harness.T, name string, c redis.UniversalClient) *application {
	a := &application{name: name}
	ctx, cancel := context.WithCancel(context.Background())
	var writer sync.WaitGroup
	writer.Go(func() {
		for n := 1; ctx.Err() == nil; n++ {
			if began := time.Now(); c.SAdd(ctx, name, n).Err() == nil {
				a.add(acknowledgedWrite{n, began, time.Now()})
			}
			time.Sleep(50 * time.Millisecond)
		}
	})
	t.Cleanup(func() {
		cancel()
		writer.Wait()
		_ = c.Close()
	})
	return a
}

// startApplication runs a program of testdata/writers until the end of the test.
func startApplication(t *harness.T, name, interpreter, file, mode string, ports []string) *application {
	t.Helper()
	a := &application{name: name}
	cmd := exec.Command(interpreter, append([]string{filepath.Join("testdata", "writers", file), mode, name}, ports...)...)
	cmd.Env = append(os.Environ(), "NODE_PATH=/usr/share/nodejs") // where Debian puts libraries
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	var errs strings.Builder
	cmd.Stderr = &errs
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			var n int
			var began, ended float64
			if _, err := fmt.Sscan(lines.Text(), &n, &began, &ended); err == nil {
				a.add(acknowledgedWrite{n, time.UnixMicro(int64(began * 1e6)), time.UnixMicro(int64(ended * 1e6))})
			}
		}
	}()
	t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		_ = cmd.Wait()
		if text := errs.String(); t.Failed() {
			t.Logf("the last errors of %s:\n%s", name, text[max(0, len(text)-1000):])
		}
	})
	return a
}
