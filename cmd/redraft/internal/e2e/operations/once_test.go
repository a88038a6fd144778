//go:build linux

package operations

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestOperationsOnce runs the examples of docs/once.md with go-redis and redis-py at their default settings.
func TestOperationsOnce(t *testing.T) { harness.Processes(t, testOperationsOnce) }

func testOperationsOnce(t *harness.T) {
	harness.RequireOperations(t)
	programs := oncePrograms(t)
	t.Run("the majority is away", func(t *harness.T) {
		nodes := t.StartCluster(3)
		leader := harness.Leader(t, nodes)
		writeOnce(t, programs, []string{"plain", "bare"}, func(string) *harness.Node { return nodes[leader] }, func() {
			nodes[(leader+1)%3].Kill()
			nodes[(leader+2)%3].Kill()
			time.Sleep(12 * time.Second)
			nodes[(leader+1)%3].Start().Ready() // only one, so that the old leader wins, and commits the first attempts
		})
	})
	t.Run("cluster clients lose their first node", func(t *harness.T) {
		nodes := t.StartCluster(3, harness.AvoidElections("--cluster-enabled", "yes")...)
		leader := harness.Leader(t, nodes)
		writeOnce(t, programs, []string{"cluster"}, func(string) *harness.Node { return nodes[leader] }, func() {
			nodes[leader].Kill()
			nodes = slices.Concat(nodes[:leader], nodes[leader+1:])
			leader = harness.Leader(t, nodes)
		})
	})
	t.Run("cluster clients while slots move", func(t *harness.T) {
		c := t.StartSpread(3, harness.AvoidElections("--cluster-enabled", "yes")...)
		writeOnce(t, programs, []string{"cluster"}, func(key string) *harness.Node { return c.Node(c.Owner(key).Leader) }, func() {
			for name := range programs {
				key := name + "-cluster:counter"
				from := slices.Index(c.Nodes, c.Node(c.Owner(key).Leader))
				c.Move(strconv.Itoa(harness.KeySlot(key)), c.Nodes[(from+1)%3])
			}
		})
	})
}

// oncePrograms joins the examples with the programs in testdata/once. It returns the command line for each library.
func oncePrograms(t *harness.T) map[string][]string {
	examples := map[string]string{}
	for _, block := range regexp.MustCompile("(?s)```(\\w+)\n(.*?)```").FindAllStringSubmatch(t.ReadRepository("docs/once.md"), -1) {
		examples[block[1]] += block[2]
	}
	const dir = "cmd/redraft/internal/e2e/operations/testdata/once/"
	program := filepath.Join(t.TempDir(), "program")
	source := t.WriteFile("main.go", t.ReadRepository(dir+"main.go.txt")+examples["go"])
	if out, err := t.Command("go", "build", "-o", program, source).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	script := t.WriteFile("main.py", examples["python"]+t.ReadRepository(dir+"main.py"))
	return map[string][]string{"go-redis": {program}, "redis-py": {harness.PythonWithRedis(t), script}}
}

// An onceWriter is one of these programs while it runs.
type onceWriter struct {
	name, mode string
	nodeFor    func(key string) *harness.Node
	cmd        *exec.Cmd
	input      io.Closer
	output     bytes.Buffer
}

// writeOnce runs each program in each mode, from before a disturbance until after it.
func writeOnce(t *harness.T, programs map[string][]string, modes []string, nodeFor func(key string) *harness.Node, disturb func()) {
	var writers []*onceWriter
	for library, line := range programs {
		for _, mode := range modes {
			w := &onceWriter{name: library + "-" + mode, mode: mode, nodeFor: nodeFor}
			w.start(t, line)
			writers = append(writers, w)
		}
	}
	for _, w := range writers {
		w.awaitWrites(t)
	}
	disturb()
	for _, w := range writers {
		w.awaitWrites(t)
		w.finish(t)
	}
}

func (w *onceWriter) start(t *harness.T, line []string) {
	w.cmd = t.Command(line[0], slices.Concat(line[1:], []string{w.mode, w.nodeFor("").Port(), w.name})...)
	w.cmd.Stdout, w.cmd.Stderr = &w.output, os.Stderr
	var err error
	w.input, err = w.cmd.StdinPipe()
	if err == nil {
		err = w.cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = w.cmd.Process.Kill(), w.cmd.Wait() })
}

func (w *onceWriter) counter() int64 {
	n, _ := w.nodeFor(w.name+":counter").Must("INCRBY", w.name+":counter", "0").(int64)
	return n
}

func (w *onceWriter) awaitWrites(t *harness.T) {
	want := w.counter() + 50
	redistest.Eventually(t, w.name+" to write", func() error { return harness.AtLeast(w.counter(), want) })
}

// finish ends the program, and compares its writes with the data. Without tokens, writes may have been applied twice.
func (w *onceWriter) finish(t *harness.T) {
	var counted, pushed int
	_ = w.input.Close()
	err := w.cmd.Wait()
	if err == nil {
		_, err = fmt.Fscan(&w.output, &counted, &pushed)
	}
	if err != nil {
		t.Fatalf("%s: %v", w.name, err)
	}
	list := harness.SortedTexts(w.nodeFor(w.name+":list").Must("LRANGE", w.name+":list", "0", "-1"))
	extra := int(w.counter()) - counted
	distinct := len(slices.Compact(list))
	t.Logf("%s: %d INCRs, %d too many; %d LPUSHes, %d doubled, %d lost", w.name, counted, extra, pushed, len(list)-distinct, pushed-distinct)
	if distinct != pushed || extra < 0 || w.mode != "bare" && (extra > 0 || len(list) > pushed) {
		t.Errorf("%s: the data differ from the writes", w.name)
	}
}
