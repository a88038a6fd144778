package program

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestPprofFlag: --pprof must serve profiles at its own address, without http-port, and must not show the flags.
func TestPprofFlag(t *testing.T) { harness.Processes(t, testPprofFlag) }

func testPprofFlag(t *harness.T) {
	t.NeedsRealTime("the profiles of package main")
	addr := "127.0.0.1:" + t.FreePort()
	t.NewNode("node", "--pprof", addr, "--cluster-secret", "a secret that nobody may see").Start().Ready()
	for path, want := range map[string]string{"goroutine?debug=1": "goroutine profile", "symbol": "num_symbols", "cmdline": t.Program()} {
		answer, err := http.Get("http://" + addr + "/debug/pprof/" + path)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(answer.Body)
		answer.Body.Close()
		if err != nil || answer.StatusCode != http.StatusOK || !strings.Contains(string(body), want) ||
			strings.Contains(string(body), "nobody may see") {
			t.Errorf("%s: got %s, %.200q and error %v, want %q", path, answer.Status, body, err, want)
		}
	}
	harness.Refused(t, nodeArgs(t, "--pprof", addr), "in use", "--pprof")
}
