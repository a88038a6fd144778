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
	lookTimeout   = 10 * time.Second // for a command that only reads
	changeTimeout = 30 * time.Second // for one that may wait for an election
)

// contacts are the nodes through which an Operator reaches its cluster. It uses the first one until that fails, and then the next.
type contacts struct {
	connect   overview.Connect
	addrs     []string // the node that the user has named, and the members that were seen since
	answered  bool     // some node has described itself
	clusterID string
}

// look returns the current state of the cluster. The error is a waiting, unless the very first request has failed.
func (cs *contacts) look(ctx context.Context) (*overview.Cluster, error) {
	var first error
	for tried := 0; tried < len(cs.addrs); tried++ {
		c, err := cs.lookAt(ctx, cs.addrs[0])
		if err == nil || !cs.answered {
			return c, err
		}
		if first == nil {
			first = waitFor("a node that reaches a leader; %s: %s", cs.addrs[0], printable(err.Error()))
		}
		cs.rotate()
	}
	return nil, first
}

func (cs *contacts) rotate() { cs.addrs = append(cs.addrs[1:], cs.addrs[0]) }

// lookAt asks one node. It fails if that node may be out of date, but learns the addresses of other members even then.
func (cs *contacts) lookAt(ctx context.Context, addr string) (*overview.Cluster, error) {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	_, unready := cs.do(ctx, addr, "RAFT", "READY") // it returns when the node has applied what is committed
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
	migrates := slices.ContainsFunc(c.Work, func(w overview.Work) bool { return w.Kind == overview.Migration })
	switch code, _ := splitReply(unready); {
	case unready != nil && code != "NOPERM" && (code != "LOADING" || !migrates): // no node is ready while a migration lacks its snapshot
		return nil, unready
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
	context.AfterFunc(ctx, func() { _ = conn.Close() }) // also after Ctrl-C, which must not wait for a node that hangs
	reply, err := conn.Do(words...)
	text, _ := reply.(string)
	return text, err
}

// raft sends a subcommand of RAFT. Its error is that of a goal.
func (cs *contacts) raft(ctx context.Context, words ...string) error {
	words = append([]string{"RAFT"}, words...)
	_, err := cs.do(ctx, cs.addrs[0], words...)
	code, text := splitReply(err)
	if _, leader, ok := strings.Cut(text, "ask the leader at "); ok && slices.Contains(cs.addrs, leader) { // one of them has an earlier version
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
	return waitFor("the cluster to accept RAFT %s: %s", words[1], printable(err.Error()))
}

// splitReply returns the first word of an error reply, and the rest. Both are empty for any other error.
func splitReply(err error) (code, text string) {
	reply, _ := errors.AsType[client.Error](err)
	code, text, _ = strings.Cut(printable(string(reply)), " ")
	return code, text
}

// recallsRemoval reports whether the recent events of any node say that a member at an address or a host was removed. That tells a
// subcommand that is run again from one with a mistyped name.
func (cs *contacts) recallsRemoval(ctx context.Context, c *overview.Cluster, name string) bool {
	event, err := regexp.Compile(`[=" ]` + regexp.QuoteMeta(name) + `(:\d+)? (\(id \S+\) )?was removed from the cluster`)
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
