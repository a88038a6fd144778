package browser

import (
	"fmt"
	"path/filepath"
	"strconv"
	"sync"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// ordinaryPorts is held by the test whose nodes use the ports of `make cluster`.
var ordinaryPorts sync.Mutex

// startWatched starts three nodes with a console each, and a light load on the last node.
//
// Pictures should show what a reader of the README sees. If pictures are wanted, the nodes therefore run the program that make has built,
// with the default settings and the ports of `make cluster`.
func startWatched(t *harness.T) []*harness.Node {
	t.Helper()
	if *imageDir == "" {
		return harness.StartWatched(t)
	}
	ordinaryPorts.Lock()
	t.Cleanup(ordinaryPorts.Unlock)
	program, err := filepath.Abs(filepath.Join(harness.Repository, "bin", "redraft"))
	if err != nil {
		t.Fatal(err)
	}
	var nodes []*harness.Node
	for i := range 3 {
		p := t.NewNode(fmt.Sprint("node", i+1))
		port := strconv.Itoa(7001 + i)
		p.Bin = program
		p.Addr = "127.0.0.1:" + port
		p.Args = []string{"--port", port, "--http-port", strconv.Itoa(8001 + i), "--dir", p.Dir()}
		if i > 0 {
			p.Args = append(p.Args, "--join", nodes[0].Addr)
		}
		p.Start().Ready()
		nodes = append(nodes, p)
	}
	harness.AwaitVoters(t, nodes[0], 3)
	harness.StartLightLoad(t, nodes[2])
	return nodes
}
