package subcommands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/cmd/redraft/internal/remote"
	"github.com/redraftdb/redraft/server/resp/client"
)

// This file answers `ping --safe-to-stop` for a node that runs version 0.1, which does not know RAFT SAFETOSTOP. During an upgrade, that is
// true of every node that is about to be stopped. So ping itself asks all nodes for RAFT GROUPS, twice. A voter is up to date if, in the
// second round, it has applied everything that any copy had applied in the first.

const (
	roundTimeout = 1500 * time.Millisecond // how long one round waits for all nodes to answer
	roundPause   = 200 * time.Millisecond  // lets followers catch up between the rounds
)

// errPreviousRemoved is the reply of version 0.1 to RAFT READY at a node that is no longer a member.
const errPreviousRemoved = client.Error("CLUSTERDOWN this node was removed from the cluster: connect to another one; the command was not applied")

// groupReport is an element of the reply to RAFT GROUPS. Nodes are named by their client addresses.
type groupReport struct {
	leader          string
	members, voters []string
	applied         int64 // -1 if the node has no copy that is ready
	hasSlots        bool
}

// checkPrevious returns nil if the version 0.1 node at the other end of c can be stopped.
func (p *pinger) checkPrevious(ctx context.Context, c *client.Conn) error {
	if err := p.server.Login(c); err != nil {
		return err
	}
	_, err := c.Do("RAFT", "READY")
	if errors.Is(err, errPreviousRemoved) {
		return nil // as RAFT SAFETOSTOP would answer
	}
	if err != nil { // a node that is not ready may have an outdated cluster map that lacks some groups
		return err
	}
	self, err := ownAddress(c)
	if err != nil {
		return fmt.Errorf("it runs an earlier version, which needs the password in --pass or %s: %w", remote.PasswordVariable, err)
	}
	groups, err := readGroups(c)
	if err != nil {
		return err
	}
	firstRound := p.askForGroups(ctx, groups[0].members)
	time.Sleep(roundPause)
	secondRound := p.askForGroups(ctx, groups[0].members)
	for number, g := range groups {
		if !g.hasSlots && number != 0 {
			continue
		}
		if err := cluster.CheckMajority(int(number), reportedVoters(number, g, firstRound, secondRound), self); err != nil {
			return err
		}
	}
	return nil
}

// reportedVoters returns the voters of a group with their states, given the results of two calls to askForGroups. It returns nil if the
// group's leader did not report a ready copy in the first round.
func reportedVoters(number int64, g groupReport, firstRound, secondRound map[string]map[int64]groupReport) (voters []cluster.Voter) {
	if report, ok := firstRound[g.leader][number]; !ok || report.applied < 0 {
		return nil
	}
	var highestApplied int64
	for _, groups := range firstRound {
		highestApplied = max(highestApplied, groups[number].applied)
	}
	for _, addr := range g.voters {
		v := cluster.Voter{ID: addr, Name: addr, State: cluster.VoterCurrent}
		report, ok := secondRound[addr][number]
		switch {
		case !ok:
			v.State = cluster.VoterSilent
		case report.applied < 0:
			v.State = cluster.VoterNoCopy
		case report.applied < highestApplied:
			v.State = cluster.VoterBehind
		}
		voters = append(voters, v)
	}
	return voters
}

// askForGroups returns each node's view of the groups, keyed by the node's address and then by group number. Nodes that do not answer are
// left out.
func (p *pinger) askForGroups(ctx context.Context, addrs []string) map[string]map[int64]groupReport {
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	var mu sync.Mutex
	var requests sync.WaitGroup
	all := map[string]map[int64]groupReport{}
	for _, addr := range addrs {
		requests.Go(func() {
			c, err := p.server.ConnectAt(ctx, addr)
			if err != nil {
				return
			}
			defer func() { _ = c.Close() }()
			groups, _ := readGroups(c) // nil after an error
			mu.Lock()
			defer mu.Unlock()
			all[addr] = groups
		})
	}
	requests.Wait()
	return all
}

// ownAddress returns the client address by which the cluster knows the node at the other end of c.
func ownAddress(c *client.Conn) (string, error) {
	status, err := c.Do("RAFT", "STATUS")
	if err != nil {
		return "", err
	}
	members, err := c.Do("RAFT", "MEMBERS")
	list, _ := members.([]any)
	for _, m := range list {
		if addr := replyField[string](m, "client_addr"); addr != "" && replyField[string](m, "id") == replyField[string](status, "node_id") {
			return addr, nil
		}
	}
	return "", cmp.Or(err, client.ErrProtocol)
}

// readGroups returns the reply to RAFT GROUPS by group number. The result always includes group 0.
func readGroups(c *client.Conn) (map[int64]groupReport, error) {
	answer, err := c.Do("RAFT", "GROUPS")
	list, _ := answer.([]any)
	groups := map[int64]groupReport{}
	for _, g := range list {
		groups[replyField[int64](g, "group")] = groupReport{leader: replyField[string](g, "leader"), members: replyTexts(g, "members"),
			voters: replyTexts(g, "voters"), applied: replyField[int64](g, "applied"),
			hasSlots: replyField[string](g, "slots")+replyField[string](g, "incoming") != ""}
	}
	if _, ok := groups[0]; !ok {
		return nil, cmp.Or(err, client.ErrProtocol)
	}
	return groups, nil
}

// replyField returns the named value from a reply of names and values, or the zero value.
func replyField[T string | int64 | []any](reply any, name string) (value T) {
	list, _ := reply.([]any)
	for i := 0; i+1 < len(list); i += 2 {
		if text, _ := list[i].(string); text == name {
			value, _ = list[i+1].(T)
		}
	}
	return value
}

// replyTexts is like replyField, but for a list of strings.
func replyTexts(reply any, name string) (texts []string) {
	for _, element := range replyField[[]any](reply, name) {
		text, _ := element.(string)
		texts = append(texts, text)
	}
	return texts
}
