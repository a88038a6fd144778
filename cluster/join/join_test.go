package join

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cluster/storage"
)

// testCluster simulates the nodes that answer the requests of a Client.
type testCluster struct {
	t       *testing.T
	answers map[string]Response // by address; a node without a response cannot be reached
	asked   []string            // the kind and the address of each request
}

func (c *testCluster) call(_ context.Context, addr string, body []byte) ([]byte, error) {
	var request Request
	if err := json.Unmarshal(body, &request); err != nil {
		c.t.Error(err)
	}
	c.asked = append(c.asked, request.Kind+" "+addr)
	answer, ok := c.answers[addr]
	if !ok {
		return nil, errors.New("no answer")
	}
	return json.Marshal(answer)
}

// newTestClient returns the Client of a node with an empty directory. It first asks the node with the address "one".
func newTestClient(t *testing.T, answers map[string]Response) (*Client, *testCluster) {
	t.Helper()
	quiet, step := slog.New(slog.DiscardHandler), func(string) error { return nil }
	dir, err := datadir.Open(datadir.Options{Path: t.TempDir(), NodeID: "me", Log: quiet, OnStep: step})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(dir.Close)
	cluster := &testCluster{t: t, answers: answers}
	return &Client{
		NodeID:           "me",
		Addr:             func() string { return "here" },
		HeartbeatTimeout: time.Millisecond,
		ElectionTimeout:  time.Millisecond,
		LeaseTimeout:     time.Millisecond,
		Dir:              dir,
		Storage:          storage.Options{Kind: storage.WAL, Log: quiet, Fatal: func(err error) { t.Error(err) }},
		Find:             func(context.Context) (string, error) { return "one", nil },
		Call:             cluster.call,
		Started:          time.Now(),
		Log:              quiet,
		OnStep:           step,
	}, cluster
}

// checkStores checks that the node's log is empty, and that it has stored a vote for candidate in the given term.
func checkStores(t *testing.T, c *Client, term uint64, candidate string) {
	t.Helper()
	stable, err := storage.OpenStableOn(fileutil.Disk{}, c.Dir.Stores(), c.Storage.Fatal)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = stable.Close() }()
	voted, err := stable.GetUint64([]byte("LastVoteTerm"))
	if err != nil || voted != term {
		t.Errorf("the stored vote is of term %d (error %v), want %d", voted, err, term)
	}
	if got, err := stable.Get([]byte("LastVoteCand")); err != nil || string(got) != candidate {
		t.Errorf("the stored vote is for %q (error %v), want %q", got, err, candidate)
	}
	log, err := storage.OpenLog(c.Dir.Stores(), c.Storage)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = log.Close() }()
	if last, err := log.LastIndex(); err != nil || last != 0 {
		t.Errorf("the log ends at %d (error %v), want an empty log", last, err)
	}
}

// TestJoin: the node that is asked first is not the leader, and names the leader.
func TestJoin(t *testing.T) {
	c, cluster := newTestClient(t, map[string]Response{
		"one": {Leader: &Leader{ID: "2", Addr: "two"}},
		"two": {ClusterID: "c1", Term: 7, Index: 100, Candidate: "two"},
	})
	if err := c.Join(context.Background()); err != nil {
		t.Fatal(err)
	}
	if want := []string{"join one", "join two"}; !slices.Equal(cluster.asked, want) {
		t.Errorf("the requests are %v, want %v", cluster.asked, want)
	}
	if id := c.Dir.Identity(); id.ClusterID != "c1" || !id.Joining || id.ClusterAddr != "here" || id.StoresCreated == 0 {
		t.Errorf("the identity after joining is %+v", id)
	}
	checkStores(t, c, 7, "two")
}

func TestRefusals(t *testing.T) {
	c, cluster := newTestClient(t, map[string]Response{"one": {Refused: "another architecture", Permanent: true}})
	if err := c.Join(context.Background()); Permanent(err) == nil || !strings.Contains(err.Error(), "another architecture") {
		t.Errorf("Join returned %v, want the permanent refusal", err)
	}
	if err := c.Check(context.Background()); !errors.Is(err, ErrOtherCluster) {
		t.Errorf("Check returned %v, want ErrOtherCluster", err)
	}
	cluster.answers = nil
	if err := c.Check(context.Background()); err != nil {
		t.Errorf("Check returned %v although the other node only cannot be reached", err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Millisecond)
	defer cancel()
	if err := c.Join(ctx); !errors.Is(err, context.DeadlineExceeded) || Permanent(err) != nil {
		t.Errorf("joining through a node that does not answer: %v, want the deadline's error", err)
	}
}

// lose records a loss of data in the node's directory, and the three voters of its cluster.
func lose(t *testing.T, c *Client) {
	t.Helper()
	if _, err := c.Dir.RecordLoss("a broken log", 0); err != nil {
		t.Fatal(err)
	}
	err := c.Dir.Save(func(id *datadir.Identity) {
		id.ClusterID = "c1"
		id.Members = []datadir.Member{{ID: "me", Addr: "here", Voter: true}, {ID: "1", Addr: "one", Voter: true}, {ID: "2", Addr: "two", Voter: true}}
	})
	if err != nil {
		t.Fatal(err)
	}
	c.Find = nil
}

func TestRecover(t *testing.T) {
	c, cluster := newTestClient(t, map[string]Response{"two": {ClusterID: "c1", Term: 7, Index: 100, Candidate: "two"}})
	lose(t, c)
	if err := c.Recover(context.Background()); err != nil {
		t.Fatal(err)
	}
	if want := []string{"recover one", "recover two"}; !slices.Equal(cluster.asked, want) {
		t.Errorf("the requests are %v, want %v", cluster.asked, want)
	}
	if id := c.Dir.Identity(); id.Loss != nil || id.ClusterID != "c1" {
		t.Errorf("the identity after the recovery is %+v, want no loss and the cluster id", id)
	}
	checkStores(t, c, 7, "two")
}

// TestTooManyLost: one of the other two voters has lost data, too. The third voter alone cannot know all acknowledged writes, so
// the recovery must fail.
func TestTooManyLost(t *testing.T) {
	c, _ := newTestClient(t, map[string]Response{"one": {Refused: "node 1 has lost data itself", Recovering: "1"}})
	lose(t, c)
	err := c.Recover(context.Background())
	if err == nil || !strings.Contains(err.Error(), "a broken log") || !strings.Contains(err.Error(), "--force-new-cluster c1") {
		t.Errorf("Recover returned %v, want an error that names the loss and --force-new-cluster", err)
	}
	if c.Dir.Identity().Loss == nil {
		t.Error("the failed recovery has removed the record of the loss")
	}
}

// TestAnswer: a node in recovery gets a recovery request from another node. It must answer that it is in recovery itself, and
// remember that the other node is.
func TestAnswer(t *testing.T) {
	c, _ := newTestClient(t, nil)
	lose(t, c)
	request, err := json.Marshal(Request{Kind: KindRecover, ID: "1"})
	if err != nil {
		t.Fatal(err)
	}
	answer, err := c.Answer("1", request)
	var response Response
	if err == nil {
		err = json.Unmarshal(answer, &response)
	}
	if err != nil || response.Recovering != "me" || response.Err() == nil || Permanent(response.Err()) != nil || !c.recovering.has("1") {
		t.Errorf("the response is %+v, %v, want a temporary refusal that names this node", response, err)
	}
}
