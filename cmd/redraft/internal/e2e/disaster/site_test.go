package disaster

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/bucket"
	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// patience is how long a test waits for uploads or for a restore, both of which may have to wait for a lease to expire.
const patience = 2 * time.Minute

// A site is a bucket, a key, and the nodes that currently use them.
type site struct {
	*harness.SpreadCluster
	t         *harness.T
	bucket    *harness.Bucket
	url       string
	recipient string
	identity  string // the path of the private key
	created   int    // how many nodes the test has created
}

func newSite(t *harness.T) *site {
	s := &site{t: t, bucket: t.StartBucket()}
	s.url = s.bucket.URL("prod")
	s.recipient, s.identity = t.NewKey()
	return s
}

// newNodes returns n empty nodes with the same flags, which upload to the site's bucket. They are not started.
func (s *site) newNodes(n int, flags ...string) (nodes []*harness.Node) {
	ports := s.t.FreePorts(n)
	var addrs []string
	for _, port := range ports {
		addrs = append(addrs, "127.0.0.1:"+strconv.Itoa(port))
	}
	flags = slices.Concat(harness.AvoidElections("--backup-url", s.url, "--backup-recipients", s.recipient), flags)
	if n > 1 {
		flags = append(flags, "--bootstrap-expect", strconv.Itoa(n), "--join", strings.Join(addrs, ","))
	}
	for i, port := range ports {
		s.created++
		p := s.t.NewNode("node"+strconv.Itoa(s.created), append([]string{"--port", strconv.Itoa(port), "--raft-port", "0"}, flags...)...)
		p.Addr = addrs[i]
		nodes = append(nodes, p)
	}
	return nodes
}

// start starts nodes, waits until they serve clients, and makes them the site's cluster.
func (s *site) start(nodes ...*harness.Node) {
	s.t.Helper()
	for _, p := range nodes {
		p.Start()
	}
	s.awaitReady(nodes...)
}

func (s *site) awaitReady(nodes ...*harness.Node) {
	s.t.Helper()
	s.SpreadCluster = &harness.SpreadCluster{T: s.t, Nodes: nodes}
	for _, p := range nodes {
		s.await(p.Name+" to serve clients", func() error {
			p.ExpectRunning()
			_, err := p.Ask("GET", "any")
			return err
		})
	}
}

// restoreFlags are the flags with which empty nodes restore the cluster from the bucket.
func (s *site) restoreFlags(more ...string) []string {
	return append([]string{"--backup-restore", "yes", "--backup-identity", s.identity}, more...)
}

func (s *site) await(what string, condition func() error) {
	s.t.Helper()
	if err := redistest.Poll(patience, condition); err != nil {
		s.t.Fatalf("timed out waiting for %s: %v", what, err)
	}
}

// awaitUploaded waits until every running node reports that the bucket has all writes so far.
func (s *site) awaitUploaded() {
	s.t.Helper()
	now := time.Now().Unix()
	for _, p := range s.Running() {
		s.await("the uploads", func() error {
			restorable, err := p.InfoField("bucket_restorable_time")
			if seconds, _ := strconv.ParseInt(restorable, 10, 64); err == nil && seconds <= now {
				problem, _ := p.InfoField("bucket_last_error")
				err = fmt.Errorf("%s can be restored to %d, want after %d; %s", p.Name, seconds, now, problem)
			}
			return err
		})
	}
}

// awaitProblem waits until a node reports a problem with the bucket.
func (s *site) awaitProblem(p *harness.Node, want string) {
	s.t.Helper()
	s.await("a problem with the bucket", func() error {
		problem, err := p.InfoField("bucket_last_error")
		return errors.Join(err, harness.ContainsEach(problem, want))
	})
}

// destroy kills all nodes, and deletes their directories.
func (s *site) destroy() {
	for _, p := range s.Running() {
		p.Kill()
	}
	for _, p := range s.Nodes {
		p.RemoveDir()
	}
}

// keyFlag is the flag with which a subcommand can read the bucket.
func (s *site) keyFlag() string { return " --backup-identity " + s.identity }

// objects returns the names of the objects whose names contain a text.
func (s *site) objects(text string) (names []string) {
	s.t.Helper()
	all, err := s.bucket.Store("prod").List(s.t.Context(), "", "")
	if err != nil {
		s.t.Fatal(err)
	}
	for _, o := range all {
		if strings.Contains(o.Name, text) {
			names = append(names, o.Name)
		}
	}
	return names
}

func (s *site) lease() bucket.Lease {
	s.t.Helper()
	lease, err := bucket.ReadLease(s.t.Context(), s.bucket.Store("prod"))
	if err != nil {
		s.t.Fatal(err)
	}
	return lease
}

// now returns a time that is after all writes so far, and before all later ones.
func now() time.Time {
	time.Sleep(50 * time.Millisecond)
	defer time.Sleep(50 * time.Millisecond)
	return time.Now().Truncate(time.Millisecond)
}

func format(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }

func expect(p *harness.Node, want string, words ...string) {
	p.T.Helper()
	if got := fmt.Sprint(p.Must(words...)); got != want {
		p.T.Errorf("%s: %q: %s, want %s", p.Name, words, got, want)
	}
}
