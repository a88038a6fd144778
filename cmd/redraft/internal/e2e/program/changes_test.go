package program

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestChangesThroughFailover: the output has each write once and in order, even though the leader dies and the command is restarted.
func TestChangesThroughFailover(t *testing.T) { harness.Simulated(t, testChangesThroughFailover) }

func testChangesThroughFailover(t *harness.T) {
	harness.SkipIfShort(t)
	nodes := t.StartCluster(3)
	at := harness.Leader(t, nodes)
	leader := nodes[at]
	other := nodes[(at+1)%3]
	leader.MustEventually("CONFIG", "SET", "changes-keep-bytes", "67108864")
	written := 0
	write := func() (lastKey string) {
		for range 20 {
			written++
			other.MustEventually("SET", "k"+strconv.Itoa(written), "v", "NX") // a retry is not a change
		}
		return `"key":"k` + strconv.Itoa(written) + `"`
	}
	file := filepath.Join(t.TempDir(), "cursor")
	output := t.MustRun("changes", "-p", leader.Port(), "--cursor-file", file, "--until-current")
	follow := func(p *harness.Node, end syscall.Signal, meanwhile func()) {
		args := []string{"changes", "-p", p.Port(), "--cursor-file", file}
		lastKey := write()
		command := t.StartSubcommand(args...)
		command.AwaitOutput(lastKey, 1)
		t.MustRefuse("another process", args...)
		meanwhile()
		command.AwaitOutput(write(), 1)
		write()
		command.Signal(end)
		if status := command.Wait(); status != 0 {
			t.Fatalf("exit status %d after %v", status, end)
		}
		output += command.LogText()
	}
	follow(leader, syscall.SIGTERM, leader.Kill)
	follow(other, syscall.SIGINT, func() { leader.Start().Ready() })
	output += t.MustRun("changes", "-p", leader.Port(), "--cursor-file", file, "--until-current")

	seen := 0
	for line := range strings.Lines(output) {
		if strings.HasPrefix(line, "cannot go on at ") || strings.HasPrefix(line, "continuing at ") {
			continue
		}
		seen++
		var change struct{ Key string }
		if err := json.Unmarshal([]byte(line), &change); err != nil || change.Key != "k"+strconv.Itoa(seen) {
			t.Fatalf("change %d is %s(%v)", seen, line, err)
		}
	}
	if seen != written || !strings.Contains(output, "cannot go on at "+leader.Addr) {
		t.Errorf("%d changes, want %d and a note about the leader:\n%s", seen, written, output)
	}
}

// TestChangesOutput: all kinds of bytes arrive, even after attempts with an output that is closed.
func TestChangesOutput(t *testing.T) { harness.Loopback(t, testChangesOutput) }

func testChangesOutput(t *harness.T) {
	p := t.NewNode("node").Start().Ready()
	command := "changes --copy --until-current -p " + p.Port() + " --cursor-file "
	t.ExpectRun(1, command+filepath.Join(t.TempDir(), "cursor"), "changes-keep-bytes")
	p.MustAll("CONFIG SET changes-keep-bytes 67108864", "SET old 1")
	damaged := t.WriteFile("damaged", "nonsense")
	t.ExpectRun(1, command+damaged, damaged)
	command += filepath.Join(t.TempDir(), "cursor")
	t.ExpectRun(0, command, `"db":0,"key":"old","kind":"copy"`)

	large := strings.Repeat("x", 3<<20)
	p.Must("SET", "<é&>", "\xff")
	p.Must("SET", "large", large)
	p.Must("FLUSHDB")
	if _, errs, status := t.Execute(nil, "sh", "-c", `"$0" `+command+" >&-", t.Program()); status != 1 || !strings.Contains(errs, "is closed") {
		t.Errorf("status %d without an output: %s", status, errs)
	}
	readOnly, err := os.Open(damaged)
	if err != nil {
		t.Fatal(err)
	}
	defer readOnly.Close()
	failing := t.Command(t.Program(), strings.Fields(command)...)
	failing.Stdout = readOnly
	if failing.Run() == nil {
		t.Errorf("the command has succeeded without writing")
	}
	out := strings.ReplaceAll(t.ExpectRun(0, command), large, "x…")
	if err := harness.ContainsEach(out, `["SET","<é&>",{"base64":"/w=="}]`, `["SET","large","x…"]`, `"key":null,"kind":"flush"`); err != nil {
		t.Errorf("%.2000v", err)
	}
}
