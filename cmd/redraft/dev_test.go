package main

import (
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// consecutivePorts returns the first of n consecutive free ports. The corresponding cluster ports are free, too.
func consecutivePorts(t *testing.T, n int) int {
	t.Helper()
	return redistest.FreePorts(t, n)
}

// newDev returns the process of `redraft dev`, and its three nodes. The test connects to the nodes, but `redraft dev` starts
// them.
func newDev(t *testing.T, args ...string) (dev *process, nodes []*process) {
	t.Helper()
	first := consecutivePorts(t, 3)
	dir := t.TempDir()
	dev = &process{t: t, name: "dev", bin: program, log: filepath.Join(dir, "dev.log"),
		args: append([]string{"dev", "--nodes", "3", "--port", strconv.Itoa(first), "--dir", filepath.Join(dir, "nodes")}, args...)}
	for i := range 3 {
		name := "node" + strconv.Itoa(i+1)
		nodes = append(nodes, &process{t: t, name: name, addr: "127.0.0.1:" + strconv.Itoa(first+i),
			log: filepath.Join(dir, "nodes", name+".log")})
	}
	return dev, nodes
}

// TestDev: `redraft dev` must run three nodes, stop all of them after one signal, and start them again from the same directory.
// If one node is killed, the others must keep running. An emptied node must return to them.
func TestDev(t *testing.T) {
	t.Parallel()
	dev, nodes := newDev(t)
	dev.start()
	for _, p := range nodes {
		p.done = dev.done
		p.ready()
	}
	awaitVoters(t, nodes[0], 3)
	nodes[1].must("SET", "key", "value")
	dev.stop()
	for _, line := range []string{"node1 | ", "node3 | ", "dev   | " + program + " --port"} {
		if !strings.Contains(dev.logText(), line) {
			t.Errorf("the output of dev lacks %q:\n%s", line, dev.logText())
		}
	}

	dev.start()
	for _, p := range nodes {
		p.done = dev.done
		p.ready()
		p.expect([]string{"key"}, []string{"value"})
	}
	lead := leader(t, nodes)
	killChild(t, dev, nodes[lead])
	rest := []*process{nodes[(lead+1)%3], nodes[(lead+2)%3]}
	leader(t, rest)
	rest[0].expect([]string{"key"}, []string{"value"})
	eventually(t, "the message of dev that a node has ended", func() error {
		if !strings.Contains(dev.logText(), "start it again with: "+program+" --port "+nodes[lead].port()) {
			return errAnswer
		}
		return nil
	})
	dev.stop()
	emptyFirstOfDev(t, dev, nodes)
}

// emptyFirstOfDev empties the node that has no --join, and starts `redraft dev` again. Then it empties that node while the others run, and
// starts it with the line that dev has printed.
func emptyFirstOfDev(t *testing.T, dev *process, nodes []*process) {
	first := nodes[0]
	first.removeDir()
	dev.args = append(dev.args, "--http-port", "0") // another test may take the default port while the node is down
	asInProduction(dev).start()
	for _, p := range nodes {
		p.done = dev.done
	}
	expectNoWriteAlone(first, nodes[1])
	first.expect([]string{"key"}, []string{"value"})
	awaitVoters(t, first, 3)

	const advice = "start it again with: "
	killChild(t, dev, first)
	eventually(t, "the line for the first node", dev.logs(advice))
	_, line, _ := strings.Cut(dev.logText(), advice+program)
	line, _, _ = strings.Cut(line, "\n")
	first.removeDir()
	first.bin, first.args, first.done = program, strings.Fields(line), nil
	expectNoWriteAlone(asInProduction(first).start(), nodes[1])
	first.expect([]string{"key"}, []string{"value"})
	awaitVoters(t, first, 3)
	dev.stop()
}

// killChild kills a node that `redraft dev` runs. It gets the process id from the node.
func killChild(t *testing.T, dev, node *process) {
	t.Helper()
	for _, line := range strings.Split(node.must("INFO", "server").(string), "\r\n") {
		if text, ok := strings.CutPrefix(line, "process_id:"); ok {
			pid, err := strconv.Atoi(text)
			if err != nil || pid == dev.cmd.Process.Pid {
				t.Fatalf("INFO has the process_id %s, want that of a child of dev", text)
			}
			if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
				t.Fatal(err)
			}
			return
		}
	}
	t.Fatal("INFO has no process_id")
}

// TestDevRefused: if one node cannot start, `redraft dev` must stop all nodes and exit.
func TestDevRefused(t *testing.T) {
	t.Parallel()
	dev, nodes := newDev(t)
	l, err := net.Listen("tcp", nodes[2].addr)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	dev.start()
	<-dev.done
	if said := dev.logText(); dev.err == nil || !strings.Contains(said, "node3 | redraft: ") || !strings.Contains(said, "\nredraft: dev: node3") {
		t.Errorf("dev must exit with an error that names node3, got %v\n%s", dev.err, said)
	}
	for _, p := range nodes[:2] {
		if c, err := connect(p.addr); err == nil {
			c.close()
			t.Errorf("%s is still running", p.name)
		}
	}
	for _, args := range [][]string{{"dev", "--nodes", "0"}, {"dev", "extra"}, {"dev", "--no-such"}} {
		_, errs, status := execute(t, nil, program, args...)
		if status != 1 || strings.Count(errs, "\n") != 1 {
			t.Errorf("%q: status %d\n%s", args, status, errs)
		}
	}
}

// TestPing: `redraft ping` must succeed only for a node that is running and belongs to a cluster.
func TestPing(t *testing.T) {
	t.Parallel()
	port := freePorts(t, 1)[0]
	_, errs, status := execute(t, nil, program, "ping", "--port", strconv.Itoa(port))
	if status != 1 || strings.Count(errs, "\n") != 1 {
		t.Errorf("ping without a node: status %d\n%s", status, errs)
	}
	lonely := newNode(t, "lonely", "--join", "127.0.0.1:"+strconv.Itoa(port)).start()
	eventually(t, "the node to start", func() error {
		_, err := lonely.ask("ECHO", "x")
		if err != nil && strings.HasPrefix(err.Error(), "LOADING") {
			return nil
		}
		return err
	})
	if _, errs, status = execute(t, nil, program, "ping", "--port", lonely.port()); status != 1 || !strings.Contains(errs, "LOADING") {
		t.Errorf("ping of a node that has not joined: status %d\n%s", status, errs)
	}
	if role, err := lonely.ask("INFO", "replication"); err != nil || strings.Contains(role.(string), "role:master") ||
		strings.Contains(role.(string), "master_link_status:up") {
		t.Errorf("INFO replication of a node that has not joined: %v, %v", role, err)
	}
	lonely.stop() // the node is still trying to join
	p := newNode(t, "node", "--requirepass", "pass").start().ready()
	if out, errs, status := execute(t, nil, program, "ping", "--port", p.port()); status != 0 || out != "PONG\n" {
		t.Errorf("ping of a node with a password: status %d\n%s", status, errs)
	}
	// -p and -a are the flags of redis-cli.
	expectRun(t, 0, "ping -p "+p.port()+" -a pass --ready", "READY")
	expectRun(t, 1, "ping -p "+p.port()+" -a wrong", "WRONGPASS")
	expectRun(t, 1, "top -p "+p.port()+" -a pass", "not a terminal")
}
