package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"
	"unicode"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/server/node/internal/joining"
	"github.com/redraftdb/redraft/server/node/internal/setup"
	"github.com/redraftdb/redraft/server/resp"
)

// This file is for nodes that are set up like Redis servers (docs/tutorial.md). Each of them first runs alone, and so creates an empty
// cluster without a password. Then the operator adds bind, requirepass and replicaof to their configuration files, and restarts the nodes
// in any order.

// startGates delay two membership changes while this node starts: another node joining, and this node becoming a voter.
type startGates struct {
	options      *setup.Options
	awaitsMaster atomic.Bool // awaitMaster has not returned yet, and there is a master to wait for
	passwordFits atomic.Bool // requirepass has been checked, and will not make this node exit
}

// newStartGates returns the gates, and adds them to c.
func newStartGates(o *setup.Options, c *cluster.Options) *startGates {
	g := &startGates{options: o}
	g.awaitsMaster.Store(hasMaster(o))
	c.Admit = g.admit
	c.WantsVote = g.passwordFits.Load
	return g
}

// hasMaster reports whether replicaof or --join names a node to wait for. With bootstrap-expect, package cluster does the waiting instead.
func hasMaster(o *setup.Options) bool {
	return o.Config.Get("join") != "" && o.Config.Int("bootstrap-expect") == 0
}

// admit keeps other nodes from joining while this node waits for its master, because the two would form a second cluster. The master itself
// may join; otherwise each would wait for the other.
func (g *startGates) admit(ctx context.Context, clientAddr string) error {
	targets := g.options.Config.Get("join")
	isJoiner := func(target string) bool { return isSameAddress(ctx, target, clientAddr) }
	if g.awaitsMaster.Load() && !slices.ContainsFunc(strings.Split(targets, ","), isJoiner) {
		return fmt.Errorf("that node waits for its own master, %s: start that one, or start that node without replicaof and --join", targets)
	}
	return nil
}

// isSameAddress reports whether two addresses, host:port, have the same port and an IP address in common.
func isSameAddress(ctx context.Context, a, b string) bool {
	hostA, portA, _ := net.SplitHostPort(a)
	hostB, portB, _ := net.SplitHostPort(b)
	if portA != portB {
		return false
	}
	ipsA, _ := net.DefaultResolver.LookupHost(ctx, hostA) // if a lookup fails, the join is rejected and the other node retries
	ipsB, _ := net.DefaultResolver.LookupHost(ctx, hostB)
	return slices.ContainsFunc(ipsA, func(ip string) bool { return slices.Contains(ipsB, ip) })
}

// checkPassword is called once this node has caught up. It lets the node ask to become a voter, unless a wrong requirepass is about to make
// the node exit. If the node exited as a voter, the cluster could lose its majority.
func (g *startGates) checkPassword(password startPassword) error {
	if !password.mayAdopt() {
		if err := password.check(); err != nil {
			return err
		}
	}
	g.passwordFits.Store(true)
	return nil
}

const (
	masterPause    = 500 * time.Millisecond // pause between attempts of awaitMaster
	masterLogPause = 10 * time.Second       // interval between log messages with the same error
)

// awaitMaster waits while this node is the only member of an empty cluster, and the node named in replicaof does not answer. Clients get
// -LOADING meanwhile. Otherwise they could write to a cluster that the operator does not want, and this node could no longer join the
// master's cluster.
//
// If the master answers and belongs to another cluster, awaitMaster restarts this node. The next start discards the empty cluster, and
// joins the other one. With bootstrap-expect, awaitMaster returns immediately, because package cluster waits instead.
func (in *instance) awaitMaster(ctx context.Context) {
	o, log := in.options, in.log
	if !hasMaster(o) || !isAlone(in.node) || catchUp(ctx, in.node, log) != nil {
		return
	}
	defer in.wait.Set("", nil)
	lastError, loggedAt := "", time.Time{}
	for isAlone(in.node) {
		if held := contents(in.machine); held != "" {
			log.Warn("this node is the only member of a cluster that holds "+held+", so it goes on alone. To give these data up and join, "+
				"start it with an empty directory", "replicaof", o.Config.Get("join"), "dir", o.Config.Get("dir"))
			return
		}
		err := in.node.CheckJoin(ctx)
		switch {
		case errors.Is(err, link.ErrCluster):
			in.end(masterRestart{})
			return
		case err == nil || errors.Is(err, joining.ErrOwnAddress):
			return
		case ctx.Err() == nil && (withoutDigits(err) != lastError || time.Since(loggedAt) >= masterLogPause):
			lastError = withoutDigits(err)
			loggedAt = time.Now()
			log.Warn("this node waits for the node in replicaof or --join, and keeps trying; without that setting it would run alone",
				"error", resp.OneLine(err.Error()))
		}
		in.wait.Set("the node cannot join its cluster", err)
		select {
		case <-ctx.Done():
			return
		case <-time.After(masterPause):
		}
	}
}

// withoutDigits returns the text of an error with all digits removed, because port numbers and durations change with each attempt.
func withoutDigits(err error) string {
	return strings.Join(strings.FieldsFunc(err.Error(), unicode.IsDigit), "")
}

// masterRestart is the error with which awaitMaster restarts the node.
type masterRestart struct{}

func (masterRestart) Error() string { return "the node in replicaof or --join answers now" }

// StartAgain reports that the node should restart after this error; see Node.next.
func (masterRestart) StartAgain() bool { return true }

// AtOnce reports that the restart need not wait for restartAfter, because the error cannot recur.
func (masterRestart) AtOnce() bool { return true }
