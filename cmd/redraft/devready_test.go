package main

import (
	"net/netip"
	"os"
	"testing"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/node/nodetest"
)

// TestDevKnowsItsNodes: a ready node counts only if it is the process that dev has started, or if dev may not ask for its process.
func TestDevKnowsItsNodes(t *testing.T) {
	port := int(netip.MustParseAddrPort(nodetest.Start(t, 1).Addr(0)).Port())
	c := newDevClient(config.New())
	ownIsReady := func() bool { return c.isReady(t.Context(), port, os.Getpid()) }
	redistest.Eventually(t, "the node to be ready", ownIsReady)
	if c.isReady(t.Context(), port, os.Getpid()+1) {
		t.Error("the node of another process counts as ready")
	}
	if _, err := c.do(t.Context(), port, "CONFIG", "SET", "requirepass", "unknown"); err != nil {
		t.Fatal(err)
	}
	redistest.Eventually(t, "the node to be ready with an unknown password", ownIsReady)
}
