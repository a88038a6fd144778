package server

import (
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/tracking"
)

// clientCount returns the number of sessions that have not ended. Unlike INFO, it needs no connection.
func clientCount(srv *Server) int64 { return srv.Figures(MachineFigures{}).Clients }

// blockedCount returns the number of blocked clients.
func blockedCount(srv *Server) int64 { return srv.Figures(MachineFigures{}).BlockedClients }

// usedMemory returns the memory that counts for maxmemory.
func (n *node) usedMemory() int64 {
	machine := n.srv.MachineFigures()
	return n.srv.Figures(machine).UsedMemory - machine.Stats.Memory.Pending
}

// number parses a number that the server has sent.
func (c *client) number(text string) int {
	c.t.Helper()
	n, err := strconv.Atoi(text)
	if err != nil {
		c.t.Fatal(err)
	}
	return n
}

// infoNumber returns a numeric field of INFO.
func (c *client) infoNumber(section, name string) int {
	c.t.Helper()
	return c.number(c.info(section)[name])
}

// trackingStats returns what INFO says of the tracking table.
func (c *client) trackingStats() tracking.Stats {
	c.t.Helper()
	f := c.info("clients stats")
	return tracking.Stats{Clients: c.number(f["tracking_clients"]), Keys: c.number(f["tracking_total_keys"]),
		Items: c.number(f["tracking_total_items"]), Prefixes: c.number(f["tracking_total_prefixes"])}
}

// remoteRefusal connects a client that seems to be on another machine. It returns the error with which the node refuses the connection,
// or "" if the node serves it.
func (n *node) remoteRefusal() string {
	n.t.Helper()
	l := listenLocal(n.t)
	n.srv.Serve(remoteListener{l})
	got := dialAddr(n.t, l.Addr().String()).do("quit")
	if got == "+OK" {
		return ""
	}
	return strings.TrimPrefix(got, "-")
}

// commandTable returns the commands that COMMAND lists.
func commandTable(srv *Server) *command.Table {
	listed, _ := commandTables(srv)
	return listed
}

// withSubcommands returns the commands of a table, each followed by its subcommands.
func withSubcommands(table *command.Table) (specs []*command.Spec) {
	for _, spec := range table.All() {
		specs = append(append(specs, spec), spec.Sub...)
	}
	return specs
}
