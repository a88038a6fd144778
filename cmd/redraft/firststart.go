package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
	"unicode"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/server"
)

// This file is for nodes that are set up like Redis servers (docs/tutorial.md). Each of them first runs alone, and so creates an empty
// cluster without a password. Then their files get bind, requirepass and replicaof, and they are restarted in any order.

// howToSet says how an operator gives this node a parameter: with a line in its file, or with a flag if it has no file.
func (o *options) howToSet(name, value string) string {
	if o.file == "" {
		return fmt.Sprintf("start this node with `--%s %s`", name, value)
	}
	return fmt.Sprintf("put the line `%s %s` into %s", name, value, o.file)
}

// missingSecret returns the error for a node that has no cluster secret although other machines can reach it.
func missingSecret(o *options) error {
	return fmt.Errorf("other machines can reach the cluster port of this node, so it needs a secret: %s, with the same SECRET on all nodes; "+
		"`openssl rand -hex 32` makes one. --cluster-secret-file, %s, or certificates with --tls-cluster do as well",
		o.howToSet("cluster-secret", "SECRET"), secretVariable)
}

// isRemote reports whether addr, host:port, has an IP address that is not a loopback address.
func isRemote(addr string) bool {
	host, _, _ := net.SplitHostPort(addr)
	return net.ParseIP(host) != nil && !isLoopback(host) && !isWildcard(host)
}

// onLoopback reports whether addr, host:port, can be reached only from its own machine.
func onLoopback(addr string) bool {
	host, _, _ := net.SplitHostPort(addr)
	return isLoopback(host)
}

var (
	errOwnAddress     = errors.New("that is the address of this node")
	errLoopbackMember = errors.New("that node listens for other nodes on a loopback address")
)

// setupAdvice says what the operator should change, here or at target, after joining has failed with err. It returns "" for no advice.
func setupAdvice(o *options, target string, err error) string {
	const bind = "the first address in its `bind` must be one that this machine can reach, such as 0.0.0.0"
	var refusal replyError
	switch clientAdvice := joinAdvice(err); {
	case err == nil:
		return ""
	case errors.Is(err, errOwnAddress):
		return "the first node of a cluster must be started without replicaof and --join"
	case isNotRedraft(err):
		return clientAdvice
	case isRemote(target) && onLoopback(o.addresses.advertise):
		return "other machines cannot reach this node: " + o.howToSet("bind", "0.0.0.0")
	case errors.Is(err, link.ErrSecret):
		return o.howToSet("cluster-secret", "SECRET") + ", with the secret of that node, or restart that node with the secret of this one"
	case errors.Is(err, errNoClusterYet):
		return "if all nodes wait for each other, start the first one without replicaof and --join, or all of them with bootstrap-expect"
	case !errors.As(err, &refusal) && (errors.Is(err, syscall.ECONNRESET) || errors.Is(err, io.EOF) || errors.Is(err, errAnswer)):
		return "check that the address has the port for clients, and not the cluster port; a TLS port needs tls-replication"
	case errors.Is(err, errLoopbackMember):
		return bind
	case clientAdvice != "" && !onLoopback(target):
		return fmt.Sprintf("%s, and a firewall must admit its port plus %d. Otherwise, %s", bind, clusterPortOffset, clientAdvice)
	case errors.Is(err, syscall.ECONNREFUSED) && !errors.As(err, &refusal) && !onLoopback(target):
		return "that node does not run, or listens only on a loopback address: " +
			"start it with the lines `bind 0.0.0.0` and `cluster-secret SECRET` in its file"
	default:
		return clientAdvice
	}
}

// isNotRedraft reports whether err is the reply of another kind of server to the command RAFT.
func isNotRedraft(err error) bool {
	var refusal replyError
	return errors.As(err, &refusal) && strings.HasPrefix(string(refusal), "ERR unknown command")
}

// isAlone reports whether a node is the only member of its cluster.
func isAlone(node *cluster.Node) bool {
	members := node.Members(0)
	return len(members) == 1 && members[0].ID == node.ID()
}

// startGates delay two changes of the membership during this node's start: that another node joins, and that this one gets its vote.
type startGates struct {
	options      *options
	awaitsMaster atomic.Bool // awaitMaster has not returned yet, and may wait
	passwordFits atomic.Bool // requirepass will not end this node
}

// newStartGates returns the gates, and adds them to c.
func newStartGates(o *options, c *cluster.Options) *startGates {
	g := &startGates{options: o}
	g.awaitsMaster.Store(hasMaster(o))
	c.Admit, c.WantsVote = g.admit, g.passwordFits.Load
	return g
}

// hasMaster reports whether replicaof or --join names a node to wait for. With bootstrap-expect, package cluster does the waiting.
func hasMaster(o *options) bool {
	return o.config.Get("join") != "" && o.config.Int("bootstrap-expect") == 0
}

// admit lets no node join while this one waits for its master, because the two would be a second cluster. The master itself may join:
// otherwise each would wait for the other.
func (g *startGates) admit(ctx context.Context, clientAddr string) error {
	targets := g.options.config.Get("join")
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
	ipsA, _ := net.DefaultResolver.LookupHost(ctx, hostA) // after an error the other node asks again
	ipsB, _ := net.DefaultResolver.LookupHost(ctx, hostB)
	return slices.ContainsFunc(ipsA, func(ip string) bool { return slices.Contains(ipsB, ip) })
}

// checkPassword lets this node, which has caught up, ask for its vote, unless its requirepass is going to end it. If it ended as a voter,
// the cluster could lose its majority.
func (g *startGates) checkPassword(machine *fsm.Machine, wasAlone bool) error {
	if !mayAdoptPassword(g.options, machine, wasAlone) {
		if err := comparePassword(g.options.config, machine); err != nil {
			return err
		}
	}
	g.passwordFits.Store(true)
	return nil
}

const (
	masterPause    = 500 * time.Millisecond // between two attempts of awaitMaster
	masterLogPause = 10 * time.Second       // between two log messages with the same error
)

// awaitMaster waits while this node is the only member of an empty cluster, and the node in replicaof does not answer. Clients get
// -LOADING meanwhile. Otherwise they could write to a cluster that the operator does not want, and the node could not join any more.
//
// If that node answers and belongs to another cluster, awaitMaster calls end to restart this node. The next start gives up the empty
// cluster, and joins the other one. With bootstrap-expect, awaitMaster returns at once: package cluster does the waiting.
func awaitMaster(ctx context.Context, o *options, m *member, machine *fsm.Machine, end context.CancelCauseFunc, log *slog.Logger) {
	if !hasMaster(o) || !isAlone(m.Node) || m.catchUp(ctx, log) != nil {
		return
	}
	last, logged := "", time.Time{}
	for isAlone(m.Node) {
		if held := contents(machine); held != "" {
			log.Warn("this node is the only member of a cluster that holds "+held+", so it goes on alone. To give these data up and join, "+
				"start it with an empty directory", "replicaof", o.config.Get("join"), "dir", o.config.Get("dir"))
			return
		}
		err := m.CheckJoin(ctx)
		switch {
		case errors.Is(err, link.ErrCluster):
			end(masterRestart{})
			return
		case err == nil || errors.Is(err, errOwnAddress):
			return
		case ctx.Err() == nil && (withoutDigits(err) != last || time.Since(logged) >= masterLogPause):
			last, logged = withoutDigits(err), time.Now()
			log.Warn("this node waits for the node in replicaof or --join, and keeps trying; without that setting it would run alone",
				"error", oneLine(err.Error()))
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(masterPause):
		}
	}
}

// withoutDigits returns the text of an error without the ports and durations, which change with each attempt.
func withoutDigits(err error) string {
	return strings.Join(strings.FieldsFunc(err.Error(), unicode.IsDigit), "")
}

// masterRestart is the error with which awaitMaster makes the node start again.
type masterRestart struct{}

func (masterRestart) Error() string { return "the node in replicaof or --join answers now" }

// StartAgain returns true; see restart.
func (masterRestart) StartAgain() bool { return true }

// AtOnce returns true; see restart.
func (masterRestart) AtOnce() bool { return true }

// reconcile compares the configuration with the cluster, and may give the cluster its first password. The node must have caught up.
// wasAlone says that it was the only member at its start.
func reconcile(ctx context.Context, o *options, srv *server.Server, machine *fsm.Machine, wasAlone bool, log *slog.Logger) error {
	adoptPassword(ctx, o, srv, machine, wasAlone, log)
	if ctx.Err() != nil {
		return nil
	}
	if err := comparePassword(o.config, machine); err != nil {
		return err
	}
	compareParameters(o.config, machine, log)
	compareUsers(srv, log)
	warnOfProtectedMode(o, machine, log)
	return nil
}

// adoptTimeout is how long adoptPassword tries. Then comparePassword ends the node.
const adoptTimeout = time.Minute

// mayAdoptPassword reports whether requirepass of this node may become the password of the cluster. The cluster must have none. It must
// also hold nothing, or this node must have been its only member at the start. Otherwise one node with a wrong file could lock
// out the clients of all others.
func mayAdoptPassword(o *options, machine *fsm.Machine, wasAlone bool) bool {
	present, _ := machine.Setting(fsm.ParamRequirePass)
	return o.config.Get(fsm.ParamRequirePass) != "" && present == "" && lacksPassword(machine) && (wasAlone || contents(machine) == "")
}

// adoptPassword makes requirepass of this node the password of the cluster, if mayAdoptPassword allows it.
func adoptPassword(ctx context.Context, o *options, srv *server.Server, machine *fsm.Machine, wasAlone bool, log *slog.Logger) {
	password := o.config.Get(fsm.ParamRequirePass)
	isSet := func() bool {
		value, _ := machine.Setting(fsm.ParamRequirePass)
		return value != ""
	}
	if !mayAdoptPassword(o, machine, wasAlone) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, adoptTimeout)
	defer cancel()
	for proposed := false; ctx.Err() == nil && !isSet(); time.Sleep(catchUpPause) {
		proposed = proposed || srv.SetReplicated(fsm.Setting{Name: fsm.ParamRequirePass, Value: password})
	}
	if isSet() {
		log.Info("the cluster had no password, and now has the one in requirepass")
	}
}

// lacksPassword reports whether the default user of the cluster needs no password.
func lacksPassword(m *fsm.Machine) bool { return m.Access().Users.Named(acl.Default).NoPass() }

// warnOfProtectedMode says which line is missing if the node listens for clients on other machines, and refuses them all.
func warnOfProtectedMode(o *options, machine *fsm.Machine, log *slog.Logger) {
	if !o.config.Bool("protected-mode") || onLoopback(o.addresses.listen) || !lacksPassword(machine) {
		return
	}
	log.Warn("clients on other machines are refused, because there is no password (protected mode): " +
		o.howToSet(fsm.ParamRequirePass, "PASSWORD") + ", and likewise on the other nodes. " +
		"`redis-cli CONFIG SET requirepass PASSWORD` on this machine sets it for the whole cluster without a restart")
}
