package member

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
	"github.com/redraftdb/redraft/server/resp/client"
)

const (
	probeTimeout  = 3 * time.Second  // to find out whether a node can be reached
	lookTimeout   = 10 * time.Second // for a command that only reads
	changeTimeout = 30 * time.Second // for a command that may wait for an election
)

// contacts are the nodes through which an Operator reaches its cluster. It uses the first node until it fails, and then the next.
type contacts struct {
	connect   overview.Connect
	addrs     []string // the address that the user gave, and those of the members seen since
	answered  bool     // some node has returned an overview
	clusterID string
}

// look returns the current state of the cluster. Once any node has answered, errors are of type waiting, so the caller retries.
func (cs *contacts) look(ctx context.Context) (*overview.Cluster, error) {
	var firstErr error
	for tried := 0; tried < len(cs.addrs); tried++ {
		c, err := cs.lookAt(ctx, cs.addrs[0])
		if err == nil || !cs.answered {
			return c, err
		}
		if firstErr == nil {
			firstErr = waitFor("a node that reaches a leader; %s: %s", cs.addrs[0], overview.Printable(err.Error()))
		}
		cs.rotate()
	}
	return nil, firstErr
}

func (cs *contacts) rotate() { cs.addrs = append(cs.addrs[1:], cs.addrs[0]) }

// avoid switches to a remaining member if the node that reported c is leaving, because a removed node cannot tell when the work
// is done. It returns a refusal if no remaining member is reachable, as happens behind a forwarded port.
func (cs *contacts) avoid(ctx context.Context, c *overview.Cluster, leaving []string) error {
	staying := filter(c.Nodes, func(n overview.Node) bool { return n.Up && !slices.Contains(leaving, n.ID) })
	if slices.ContainsFunc(staying, func(n overview.Node) bool { return n.Self }) {
		return nil
	}
	for _, n := range staying {
		if i := slices.Index(cs.addrs, n.Addr); i >= 0 && cs.reaches(ctx, n) {
			cs.addrs[0], cs.addrs[i] = cs.addrs[i], cs.addrs[0]
			return nil
		}
	}
	return refusal("the node at " + cs.addrs[0] + " is to be removed, and this command reaches no other one at the address that it " +
		"announces. Name a node that stays with -h and -p")
}

// reaches reports whether a member answers at the address that it announces.
func (cs *contacts) reaches(ctx context.Context, n overview.Node) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	info, err := cs.do(ctx, n.Addr, "INFO", "raft")
	return err == nil && strings.Contains(info, "raft_node_id:"+n.ID+"\r\n")
}

// lookAt returns the state of the cluster as the node at addr sees it. It fails if that node may be out of date, but learns the addresses
// of other members even then.
func (cs *contacts) lookAt(ctx context.Context, addr string) (*overview.Cluster, error) {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	_, readyErr := cs.do(ctx, addr, "RAFT", "READY") // returns once the node has applied all committed entries
	c, err := overview.Fetch(ctx, cs.connect, addr)
	if err != nil {
		return nil, err
	}
	cs.answered = true
	switch {
	case len(c.Groups) == 0:
		return nil, errors.New("it has not joined a cluster")
	case cs.clusterID != "" && c.ID != cs.clusterID:
		return nil, errors.New("it belongs to another cluster")
	}
	cs.clusterID = c.ID
	for _, n := range c.Nodes {
		if n.Addr != "" && !slices.Contains(cs.addrs, n.Addr) {
			cs.addrs = append(cs.addrs, n.Addr)
		}
	}
	migrating := slices.ContainsFunc(c.Work, func(w overview.Work) bool { return w.Kind == overview.Migration })
	code, _ := splitReply(readyErr)
	awaitsSnapshot := code == "LOADING" && migrating // no node is ready while a migration lacks its snapshot
	lacksMajority := slices.ContainsFunc(c.Problems, func(p overview.Problem) bool { return p.Kind == "no-majority" })
	switch {
	case lacksMajority && c.Groups[0].Leader == "":
		return nil, errors.New("it knows no leader, and reaches no majority. " + aboutLostMajority)
	case readyErr != nil && code != "NOPERM" && !awaitsSnapshot:
		return nil, readyErr
	case c.Groups[0].Leader == "":
		return nil, errors.New("it knows no leader")
	}
	return &c, nil
}

// do sends a command whose reply is a text, over a new connection.
func (cs *contacts) do(ctx context.Context, addr string, words ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	conn, err := cs.connect(ctx, addr)
	if err != nil {
		return "", err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() }) // this also runs after Ctrl-C, which must not wait for a hung node
	reply, err := conn.Do(words...)
	text, _ := reply.(string)
	return text, err
}

// raft sends a RAFT subcommand to the current node. An error that may be temporary is of type waiting or refusal, so a goal can return any
// error from raft unchanged.
func (cs *contacts) raft(ctx context.Context, words ...string) error {
	words = append([]string{"RAFT"}, words...)
	_, err := cs.do(ctx, cs.addrs[0], words...)
	code, text := splitReply(err)
	// The node could not forward the command, for example because it or its leader runs an older version. Ask the leader directly.
	if _, leader, ok := strings.Cut(text, "ask the leader at "); ok && slices.Contains(cs.addrs, leader) {
		_, err = cs.do(ctx, leader, words...)
		code, text = splitReply(err)
	}
	switch {
	case err == nil:
		return nil
	case code == "NOPERM" || code == "NOAUTH" || code == "WRONGPASS":
		return err
	case code != "ERR":
		cs.rotate()
	case strings.Contains(text, "send RAFT DRAIN"):
		return waitFor("the leader to confirm that the node is down or drained")
	case !strings.Contains(text, "does not lead"):
		return refusal(text)
	}
	return waitFor("the cluster to accept RAFT %s: %s", words[1], overview.Printable(err.Error()))
}

// splitReply returns the first word of an error reply, and the rest. Both are empty for any other error.
func splitReply(err error) (code, text string) {
	reply, _ := errors.AsType[client.Error](err)
	code, text, _ = strings.Cut(overview.Printable(string(reply)), " ")
	return code, text
}

// recallsRemoval reports whether the recent events of any node say that the member with the given name, an address or a host, was removed.
// This distinguishes a rerun of a subcommand from a mistyped name.
func (cs *contacts) recallsRemoval(ctx context.Context, c *overview.Cluster, name string) bool {
	names := regexp.QuoteMeta(name)
	for _, alias := range aliases(name) {
		names += "|" + regexp.QuoteMeta(alias)
	}
	event, err := regexp.Compile(`[=" ](` + names + `)(:\d+)? (\(id \S+\) )?was removed from the cluster`)
	if err != nil { // the name is not UTF-8
		return false
	}
	return slices.ContainsFunc(c.Nodes, func(n overview.Node) bool {
		addr := n.Addr
		if n.Self {
			addr = cs.addrs[0]
		} else if !n.Up || addr == "" {
			return false
		}
		ctx, cancel := context.WithTimeout(ctx, lookTimeout)
		defer cancel()
		events, _ := cs.do(ctx, addr, "INFO", "events") // a node that does not answer recalls nothing
		return event.MatchString(events)
	})
}
