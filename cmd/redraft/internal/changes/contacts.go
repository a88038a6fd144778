package changes

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
)

// learnEvery is how often the list of members is refreshed. It needs refreshing because all members may be replaced while the command runs.
const learnEvery = 10 * time.Second

var errOtherCluster = errors.New("the node belongs to another cluster")

// contacts are the addresses at which the cluster may be reached. Any goroutine may use them.
type contacts struct {
	connect overview.Connect
	timeout time.Duration

	mu        sync.Mutex
	addrs     []string // the address that the user gave, and all members seen since; addrs[0] is in use
	clusterID string   // empty until a node has reported it
}

func (cs *contacts) current() string {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return cs.addrs[0]
}

// rotate switches to the next address, and returns the number of addresses.
func (cs *contacts) rotate() int {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.addrs = append(cs.addrs[1:], cs.addrs[0])
	return len(cs.addrs)
}

// learn adds the members that the node at addr knows, unless that node belongs to a different cluster than the first node that answered.
func (cs *contacts) learn(ctx context.Context, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, cs.timeout+time.Second) // allow extra time, because the node waits for members that hang
	defer cancel()
	c, err := overview.Fetch(ctx, cs.connect, addr)
	if err != nil || c.ID == "" {
		return err
	}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.clusterID != "" && c.ID != cs.clusterID {
		return errOtherCluster
	}
	cs.clusterID = c.ID
	for _, n := range c.Nodes {
		if n.Addr == "" || slices.Contains(cs.addrs, n.Addr) {
			continue
		}
		if n.Self { // an alias of addr, so the least useful choice when addr fails
			cs.addrs = append(cs.addrs, n.Addr)
		} else {
			cs.addrs = slices.Insert(cs.addrs, 1, n.Addr)
		}
	}
	return nil
}

// keepLearning asks the node at addr for new members until ctx ends.
func (cs *contacts) keepLearning(ctx context.Context, addr string) {
	for sleep(ctx, learnEvery) {
		_ = cs.learn(ctx, addr) // if the node has failed, the request for changes reports that
	}
}

// sleep waits for d, and returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
