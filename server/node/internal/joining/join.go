// Package joining finds the cluster ports of the nodes that --join names, and tells the operator what to change if it cannot.
package joining

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/node/internal/setup"
	"github.com/redraftdb/redraft/server/resp/client"
)

// Timeout is how long one member has to answer.
const Timeout = 3 * time.Second

// slowTargetInterval is how often findAny waits for a slow target, even though other targets have already answered.
const slowTargetInterval = 10 * time.Second

// Error is a failure to join that lasts until an operator acts.
type Error struct {
	target string
	err    error
	advice string
}

func (e *Error) Error() string {
	return "joining at " + e.target + ": " + strings.TrimRight(e.err.Error(), ".") + ": " + e.advice
}

func (e *Error) Unwrap() error { return e.err }

// joiner finds a member of the cluster that a new node joins.
//
// Members are identified by their client addresses. A member's cluster port can usually be derived from that address, and on the cluster
// port both nodes prove that they know the cluster secret. So the joiner tries the cluster port first. If the member uses a different port,
// the joiner connects to the client port and asks there, which may require a password.
type joiner struct {
	targets  string             // client addresses of members, separated by commas
	raftPort int64              // the cluster port of this node, if the configuration has one; other nodes may use it too
	password string             // the password of the cluster's default user; empty for none
	secure   func() *tls.Config // TLS for connections to client ports; without TLS it is nil or returns nil
	options  *setup.Options     // this node's options

	wrongTargets bool                 // in the last attempt, none of the targets was a redraft node
	due          map[string]time.Time // for each target, when findAny next waits for its answer
}

// Func is the type of cluster.Options.Join.
type Func = func(context.Context, cluster.AskFunc) (string, error)

// NewFunc returns the function for cluster.Options.Join, or nil if there are no members to ask. The cluster package calls the
// function until the node has joined, and later to find members that have moved. secure returns the TLS configuration for client ports.
//
// The function calls giveUp if, twice in a row, none of the targets is a redraft node. No other failure is final, because an operator may
// still be setting up the other node.
func NewFunc(o *setup.Options, secure func() *tls.Config, giveUp context.CancelCauseFunc) Func {
	c := o.Config
	j := &joiner{targets: c.Get("join"), raftPort: c.Int("raft-port"), password: c.Get("masterauth"), secure: secure, options: o}
	if j.targets == "" {
		return nil
	}
	return func(ctx context.Context, ask cluster.AskFunc) (string, error) {
		addr, err := j.findAny(ctx, strings.Split(j.targets, ","), ask)
		wrong := noneIsRedraft(err)
		if wrong && j.wrongTargets {
			giveUp(err)
		}
		j.wrongTargets = wrong
		return addr, err
	}
}

// findAny asks all targets at the same time, and returns the cluster address of the first member that it finds.
//
// When findAny is called repeatedly, it also waits for each slower target once per slowTargetInterval, and returns that member instead.
// Otherwise, after all nodes have changed their addresses, each would find only its nearest neighbors, and nodes in different zones would
// never find each other.
func (j *joiner) findAny(ctx context.Context, targets []string, ask cluster.AskFunc) (string, error) {
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		target, addr string
		err          error
	}
	results := make(chan result, len(targets))
	for _, target := range targets {
		asking.Go(func() {
			addr, err := j.find(ctx, target, ask)
			if advice := setupAdvice(j.options, target, err); advice != "" {
				err = &Error{target, err, advice}
			} else if err != nil {
				err = fmt.Errorf("%s: %w", target, err)
			}
			results <- result{target, addr, err}
		})
	}
	overdue := j.overdueTargets(targets)
	var firstAddr string
	var failures []error
	for range targets {
		r := <-results
		if overdue[r.target] {
			delete(overdue, r.target)
			j.due[r.target] = time.Now().Add(slowTargetInterval)
			if r.err == nil {
				return r.addr, nil
			}
		}
		if r.err != nil {
			failures = append(failures, r.err)
		} else if firstAddr == "" {
			firstAddr = r.addr
		}
		if firstAddr != "" && len(overdue) == 0 {
			return firstAddr, nil
		}
	}
	// The log repeats a reason whenever its text changes, so the order must not depend on who answered first.
	slices.SortFunc(failures, func(a, b error) int { return cmp.Compare(a.Error(), b.Error()) })
	return "", errors.Join(failures...)
}

// overdueTargets returns the targets that findAny has not waited for within slowTargetInterval.
func (j *joiner) overdueTargets(targets []string) map[string]bool {
	if j.due == nil {
		j.due = map[string]time.Time{}
		for _, target := range targets {
			j.due[target] = time.Now().Add(slowTargetInterval)
		}
	}
	overdue := map[string]bool{}
	for _, target := range targets {
		if time.Now().After(j.due[target]) {
			overdue[target] = true
		}
	}
	return overdue
}

// noneIsRedraft reports whether an error of findAny says that no target is a redraft node.
func noneIsRedraft(err error) bool {
	failures, ok := err.(interface{ Unwrap() []error })
	return ok && !slices.ContainsFunc(failures.Unwrap(), func(err error) bool { return !isNotRedraft(err) })
}

// find returns the cluster address of the member with the client address target, or of its leader.
func (j *joiner) find(ctx context.Context, target string, ask cluster.AskFunc) (string, error) {
	addr, clusterErr := j.askClusterPort(ctx, target, ask)
	if clusterErr == nil || errors.Is(clusterErr, ErrOwnAddress) {
		return addr, clusterErr
	}
	addr, clientErr := j.askClient(ctx, target)
	var refusal client.Error
	switch {
	case clientErr == nil && setup.IsRemote(target) && setup.OnLoopback(addr):
		return "", errLoopbackMember
	case clientErr == nil:
		return addr, checkSecret(ctx, addr, ask)
	case errors.As(clientErr, &refusal) && !errors.Is(clusterErr, errNoClusterPort) && !isNotRedraft(clientErr):
		return "", clusterErr // the refusal, such as NOAUTH, would not matter if the cluster port accepted this node
	case errors.As(clientErr, &refusal):
		return "", fmt.Errorf("%w (%w)", clientErr, clusterErr)
	default: // the client port gives no reply, so clusterErr probably does not come from this member either
		return "", clientErr
	}
}

// checkSecret returns an error if the node at a cluster address has a different secret from this node. It ignores other failures.
func checkSecret(ctx context.Context, addr string, ask cluster.AskFunc) error {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	if _, err := ask(ctx, addr); errors.Is(err, link.ErrSecret) {
		return err
	}
	return nil
}

// askClusterPort tries the cluster ports that a member may have. It returns the cluster address of the member whose client
// address is target.
func (j *joiner) askClusterPort(ctx context.Context, target string, ask cluster.AskFunc) (string, error) {
	host, portText, err := net.SplitHostPort(target)
	port, _ := strconv.Atoi(portText) // the parameter has been validated
	if err != nil {
		return "", err
	}
	ports := []int64{int64(port) + config.ClusterPortOffset}
	if j.raftPort != 0 && j.raftPort != ports[0] {
		ports = append(ports, j.raftPort)
	}
	failure := errNoClusterPort
	var refusal error // takes precedence over failure
	for _, p := range ports {
		addr := net.JoinHostPort(host, strconv.FormatInt(p, 10))
		ctx, cancel := context.WithTimeout(ctx, Timeout)
		announced, err := ask(ctx, addr)
		cancel()
		switch {
		case err == nil && strings.HasSuffix(announced, ":"+portText):
			return addr, nil
		case errors.Is(err, link.ErrSelf) && strings.HasSuffix(j.options.Addresses.Client, ":"+portText):
			return "", ErrOwnAddress
		case errors.Is(err, link.ErrSecret):
			refusal = err
		case errors.Is(err, link.ErrRemote): // a node rejects this request only while it has no group
			refusal = ErrNoClusterYet
		case err != nil && !errors.Is(err, link.ErrSelf):
			failure = fmt.Errorf("%w; %w", failure, err)
		}
	}
	return "", cmp.Or(refusal, failure)
}

// Reasons why a --join target is unusable.
var (
	ErrOwnAddress     = errors.New("that is the address of this node")
	errLoopbackMember = errors.New("that node listens for other nodes on a loopback address")
	errNoClusterPort  = errors.New("its cluster port was not found")
	ErrNoClusterYet   = errors.New("that node belongs to no cluster yet, or is starting")
)

var errNoMember = errors.New("the node is not a member of a cluster")

// askClient asks the node at a client address for its leader, and returns the address of the leader's cluster port. If that node knows no
// leader, askClient returns that node's cluster address.
func (j *joiner) askClient(ctx context.Context, target string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	var secure *tls.Config
	if j.secure != nil {
		secure = j.secure()
	}
	c, err := client.Dial(ctx, j.options.Network, target, secure)
	if err != nil {
		return "", err
	}
	defer func() { _ = c.Close() }()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	if err := c.Auth(j.password); err != nil {
		return "", err
	}
	answer, err := c.Do("RAFT", "MEMBERS")
	if err != nil {
		return "", err
	}
	status, err := c.Do("RAFT", "STATUS")
	if err != nil {
		return "", err
	}
	members, _ := answer.([]any)
	targetAddr := ""
	for _, m := range members {
		addr, _ := client.Field(m, "addr").(string)
		if client.Field(m, "leader") == int64(1) {
			return addr, nil
		}
		if client.Field(m, "id") == client.Field(status, "node_id") {
			targetAddr = addr
		}
	}
	if targetAddr == "" {
		return "", errNoMember
	}
	return targetAddr, nil
}
