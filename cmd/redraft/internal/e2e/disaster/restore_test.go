package disaster

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/bucket"
	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects/objectstest"
)

// everySecond makes a test wait less for uploads.
var everySecond = []string{"--backup-interval", "1"}

func TestSubcommandsReadTheArchive(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		s := newSite(t)
		s.start(s.newNodes(1, everySecond...)...)
		p := s.Nodes[0]
		s.awaitUploaded()
		p.MustAll("SET a 1", "SET b 2")
		before := " --to-time " + format(now())
		p.MustAll("FLUSHALL", "SET c 3")
		s.awaitUploaded()

		t.ExpectRun(0, "restore --list --from "+s.url, "BRANCH", "running", "yes")
		t.ExpectRun(0, "check "+s.url+s.keyFlag(), "Restored 1 keys")
		t.ExpectRun(0, "check "+s.url+s.keyFlag()+before, "Restored 2 keys")
		file := filepath.Join(t.TempDir(), "before.rdb")
		t.ExpectRun(0, "export --dir "+s.url+s.keyFlag()+before+" "+file)
		t.ExpectRun(0, "check "+file, "OK")
		t.ExpectRun(0, "import --keep-existing -p "+p.Port()+s.keyFlag()+before+" "+s.url, "2 keys restored")
		expect(p, "[1 2 3]", "MGET", "a", "b", "c")

		// A trial restore beside the running cluster uploads nothing, even with the same flags.
		trial := s.newNodes(1, "--backup-identity", s.identity)[0]
		t.ExpectRun(0, strings.Join(trial.RestoreArgs("--nodes", "3"), " ")+before, "--nodes has no effect")
		trial.Start().Ready()
		expect(trial, "[1 2 <nil>]", "MGET", "a", "b", "c")
		s.awaitProblem(trial, "give each cluster its own prefix")
		if branches := s.objects("branch.json"); len(branches) != 1 {
			t.Errorf("branches: %v", branches)
		}

		end := s.bucket.Inject(objectstest.WrongCredentials())
		t.ExpectRun(1, "check "+s.url+s.keyFlag()+before, "wrong credentials")
		end()
		// A key that is limited to the prefix is enough. An object with the name of the prefix does not hide the archive.
		isOutside := func(r *http.Request) bool { return strings.HasSuffix(r.URL.Path, "/prod") }
		end = s.bucket.Inject(objectstest.When(isOutside, objectstest.Reply(http.StatusForbidden, "AccessDenied")))
		t.ExpectRun(0, "check "+s.url+s.keyFlag(), "Restored 3 keys")
		end()
		if err := s.bucket.Store("").Create(t.Context(), "prod", []byte("other")); err != nil {
			t.Fatal(err)
		}
		t.ExpectRun(1, "check "+s.url+s.keyFlag(), "both an object and the archive")
		s.url += "/"
		t.MustRefuse("the key is empty", "backup", "--backup-recipients", " ", "-p", p.Port(), file)

		downloaded := t.TempDir()
		if err := os.WriteFile(filepath.Join(downloaded, filepath.Base(s.objects("/log/")[0])), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		_, otherKey := t.NewKey()
		for args, want := range map[string]string{
			"--backup-dir " + s.url: "set backup-url",
			"check " + s.url:        "it is encrypted",
			"check " + s.url + " --backup-identity " + otherKey:                 "wrong key",
			"check " + s.url + s.keyFlag() + " --to-time 1999-01-01T00:00:00Z":  "cannot be restored to 1999-01-01T00:00:00.000Z, only from",
			"check " + s.url + s.keyFlag() + " --to-time 2099-01-01T00:00:00Z":  "cannot be restored to 2099",
			"check " + s.url + s.keyFlag() + " --branch main":                   `there is no branch "main"`,
			"check " + file + before:                                            "need the archive in a bucket",
			"restore --list --from " + s.bucket.URL("other"):                    "there is no archive",
			"restore --list --from " + s.url + s.lease().Branch:                 "add --branch",
			"export --list --dir " + s.url + s.keyFlag():                        "need the directory of a node",
			"check " + s.url + s.keyFlag() + s.keyFlag():                        "give it only once",
			"export --to-latest --dir " + downloaded + " " + file:               "upload the copy",
			"restore --list --from " + t.TempDir():                              "--list needs the archive in a bucket",
			"restore --from " + s.url:                                           "give one of --to-time",
			"restore --to-latest --nodes -1 --from " + s.url:                    "--nodes must be",
			"export --to-latest --dir " + s.url + " --dir " + file + " " + file: "cannot be combined",
		} {
			t.ExpectRun(1, args, want)
		}
	})
}

func TestDamagedArchive(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		s := newSite(t)
		s.start(s.newNodes(1, everySecond...)...)
		for range 4 {
			s.Nodes[0].Must("INCR", "counter")
			s.awaitUploaded()
		}
		s.destroy()
		store := s.bucket.Store("prod")
		segments, base := s.objects("/log/"), s.objects("/base/")[0]
		middle := segments[len(segments)-2]
		// damage replaces an object, or deletes it if change is nil, runs check, and puts the object back.
		damage := func(name string, change func([]byte) []byte, want ...string) {
			t.Helper()
			body, _, err := store.Open(t.Context(), name)
			if err != nil {
				t.Fatal(err)
			}
			content, _ := io.ReadAll(body)
			_ = body.Close()
			err = store.Delete(t.Context(), name)
			if err == nil && change != nil {
				err = store.Create(t.Context(), name, change(slices.Clone(content)))
			}
			if err != nil {
				t.Fatal(err)
			}
			t.ExpectRun(1, "check "+s.url+s.keyFlag(), want...)
			if err := store.Replace(t.Context(), name, content, ""); err != nil {
				t.Fatal(err)
			}
		}
		truncate := func(content []byte) []byte { return content[:len(content)-5] }
		damage(middle, truncate, middle, "truncated", "The last state before that is")
		damage(middle, nil, "the archive has a gap")
		damage(segments[len(segments)-1], nil, "the archive has a gap") // the checkpoint knows that entries are missing
		damage(base, truncate, base, "truncated", "Restored 1 keys", "only by avoiding damaged objects")
		damage("lease.json", truncate, "lease.json: it is damaged", "Restored 1 keys")
		t.ExpectRun(0, "check "+s.url+s.keyFlag(), "Restored 1 keys")
	})
}

func TestStartFromBucket(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		s := newSite(t)
		refused := func(want string, flags ...string) {
			t.Helper()
			p := s.newNodes(1, flags...)[0].Start()
			s.await("the node to exit", func() error {
				if !p.Exited() {
					return errors.New("it is running")
				}
				return nil
			})
			if status := p.Wait(); status != 1 || !strings.Contains(p.LogText(), want) {
				t.Fatalf("status %d, want 1 and %q:\n%s", status, want, p.LogText())
			}
		}
		refused("set backup-restore to if-present", s.restoreFlags()...)
		refused("need backup-restore yes", "--backup-restore-branch", "any")
		ifPresent := s.restoreFlags("--backup-restore", "if-present", "--backup-interval", "1")
		end := s.bucket.Inject(objectstest.Outage())
		refused("cannot be restored from backup-url", ifPresent...)
		end()

		s.start(s.newNodes(1, ifPresent...)...)
		first := s.Nodes[0]
		first.Must("SET", "k", "first")
		s.awaitUploaded()
		refused("is still running", ifPresent...)

		// The flag has no effect on a member. A node that shuts down uploads its last writes.
		first.Kill()
		s.start(first)
		s.awaitUploaded()
		first.Must("SET", "k", "last")
		first.Stop()
		time.Sleep(time.Minute)
		refused("it is encrypted", "--backup-restore", "yes")

		// A restore that is interrupted leaves nothing by which an empty cluster in that directory would replace the old one.
		empty := s.newNodes(1, everySecond...)[0]
		empty.PutFile("bucket.json", fmt.Sprintf(`{"url":%q,"replaces":{%q:%q}}`, s.url, s.lease().Branch, s.lease().Nonce))

		// An empty cluster that is started by mistake harms nothing, but a restore no longer knows which history is meant.
		branch := s.lease().Branch
		s.start(empty)
		s.awaitUploaded()
		s.destroy()
		refused("the history has forked", ifPresent...)
		t.ExpectRun(1, "check "+s.url+s.keyFlag(), "the history has forked", branch, "--branch")
		s.start(s.newNodes(1, append(ifPresent, "--backup-restore-branch", branch)...)...)
		expect(s.Nodes[0], "last", "GET", "k")

		// That choice settles the fork.
		s.awaitUploaded()
		t.ExpectRun(0, "check "+s.url+s.keyFlag(), "Restored 1 keys")
	})
}

// After an outage of the store, the lease of a running cluster has expired. That must not let new nodes restore it.
func TestStartFromBucketAfterOutage(t *testing.T) {
	harness.AlwaysSimulated(t, func(t *harness.T) {
		s := newSite(t)
		s.start(s.newNodes(1)...)
		s.awaitUploaded()
		end := s.bucket.Inject(objectstest.Outage())
		time.Sleep(time.Minute)
		end()
		second := s.newNodes(1, s.restoreFlags()...)[0].Start()
		if status := second.Wait(); status != 1 || !strings.Contains(second.LogText(), "is still running") {
			t.Errorf("status %d:\n%s", status, second.LogText())
		}
	})
}

// Any node may be the one that creates the cluster, so all must agree on its data.
func TestNodesMustAgreeToRestore(t *testing.T) {
	harness.AlwaysSimulated(t, func(t *harness.T) {
		s := newSite(t)
		nodes := s.newNodes(2)
		nodes[0].Args = append(nodes[0].Args, s.restoreFlags()...)
		nodes[1].Start()
		nodes[0].Start().AwaitOutput("give all nodes the same settings", 1)
		nodes[1].AwaitOutput("would start the cluster with backup-restore yes", 1)
	})
}

// The command restore creates a sharded cluster too. That cluster waits for its nodes, and survives a crash of the first one.
func TestRestoreShardedByCommand(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		const keys = 300
		s := newSite(t)
		s.start(s.newNodes(3, everySecond...)...)
		s.Fill(keys)
		s.Spread()
		s.awaitUploaded()
		s.destroy()
		from := []string{"--from", s.url, "--backup-identity", s.identity, "--to-latest"}

		// Without the lease, the copy in the branch says up to which time all groups can be restored.
		store := s.bucket.Store("prod")
		lease := s.lease()
		if err := store.Delete(t.Context(), "lease.json"); err != nil {
			t.Fatal(err)
		}
		t.ExpectRun(1, "check "+s.url+s.keyFlag(), "lease.json is missing", "Restored ")
		if err := new(bucket.Lease).Replace(t.Context(), store, lease); err != nil {
			t.Fatal(err)
		}

		single := t.NewNode("single")
		t.MustRun(single.RestoreArgs(append(from, "--nodes", "1")...)...)
		s.start(single)
		s.Verify(single, keys)
		if groups := s.Groups(); len(groups) != 1 {
			t.Errorf("groups: %v", groups)
		}
		single.Kill()

		first := t.NewNode("first", harness.AvoidElections()...)
		if out := t.MustRun(first.RestoreArgs(append(from, "--nodes", "4")...)...); !strings.Contains(out, "The cluster is sharded") {
			t.Errorf("restore says: %s", out)
		}
		nodes := []*harness.Node{first.Start()}
		join := func(name string) {
			nodes = append(nodes, t.NewNode(name, harness.AvoidElections("--join", first.Addr)...).Start())
		}
		join("second")
		join("third")
		first.AwaitOutput("3 of 4 nodes are ready for their keys", 1)
		for _, command := range []string{"GET a", "SET a 1", "DBSIZE", "FLUSHALL", "RAFT GATHER", "EVAL return 0",
			"RAFT SALVAGE 1 EMPTY 0-16383"} {
			nodes[1].ExpectError("LOADING", strings.Fields(command)...)
		}
		for _, command := range []string{"RAFT DIGEST", "RAFT GROUPS", "RAFT MOVES", "RAFT SNAPSHOT", "RAFT BACKUP BEGIN", "INFO everything",
			"CLUSTER SLOTS", "CLUSTER SHARDS", "CLUSTER NODES", "CLUSTER INFO", "CLUSTER COUNTKEYSINSLOT 1", "MEMORY STATS", "SCRIPT FLUSH"} {
			_, _ = nodes[1].Ask(strings.Fields(command)...) // any reply will do
			nodes[1].ExpectRunning()
		}
		t.ExpectRun(1, "ping --ready -p "+nodes[1].Port(), "being restored")
		t.ExpectRun(3, "status -p "+nodes[1].Port(), "being restored")
		join("fourth")
		first.AwaitOutput("restoring the keys of the sharded cluster", 1)
		first.Kill()
		first.Start()
		s.awaitReady(nodes...)
		s.Verify(nodes[3], keys)
		s.Settle()
		s.expectShards(4)
		s.await("the parts to be deleted", func() error {
			if _, err := os.Stat(filepath.Join(first.Dir(), "restore.parts")); err == nil {
				return os.ErrExist
			}
			return nil
		})

		// The restored cluster is an ordinary one.
		s.Gather()
		s.Verify(first, keys)
	})
}

// While the store is reachable, the groups that a drain or a gather drops leave no gap.
func TestDroppedGroupsLeaveNoGapInBucket(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		const keys = 100
		s := newSite(t)
		s.start(s.newNodes(4, everySecond...)...)
		s.Fill(keys)
		s.awaitUploaded()
		s.Spread()
		s.awaitUploaded()
		s.Drain(s.Nodes[3])
		s.awaitUploaded()
		s.Gather()
		gathered := now()
		s.awaitUploaded()
		listed := t.ExpectRun(0, "restore --list --from "+s.url)
		if periods := strings.Count(listed, s.lease().Branch); periods != 1 {
			t.Errorf("%d periods:\n%s", periods, listed)
		}
		t.ExpectRun(0, "check "+s.url+s.keyFlag()+" --to-time "+format(gathered), fmt.Sprintf("Restored %d keys", keys))
	})
}

// A sharded cluster that shuts down has its last writes in the bucket, whether its nodes stop together or one after the other.
func TestShutdownOfShardedCluster(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		s := newSite(t)
		s.start(s.newNodes(3, "--backup-interval", "600")...)
		s.Spread()
		s.Fill(100)
		for _, p := range s.Nodes {
			p.Signal(syscall.SIGTERM)
		}
		for _, p := range s.Nodes {
			p.Wait()
		}
		t.ExpectRun(0, "check "+s.url+s.keyFlag(), "Restored 100 keys")

		s.start(s.Nodes...)
		s.Fill(200)
		for _, p := range slices.Backward(s.Nodes) {
			p.Stop()
		}
		t.ExpectRun(0, "check "+s.url+s.keyFlag(), "Restored 200 keys")
	})
}

// The backup of a sharded cluster has only the definitions of its search indexes.
func TestRestoreShardedBackupWithIndex(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		s := newSite(t)
		s.start(s.newNodes(3)...)
		s.Spread()
		s.Nodes[0].MustAll("HSET h a 1", "FT.CREATE idx ON HASH PREFIX 1 h SCHEMA a NUMERIC")
		file := filepath.Join(t.TempDir(), "backup.rdb")
		t.MustRun("backup", "-p", s.Nodes[0].Port(), file)
		restored := t.NewNode("restored")
		t.MustRun(restored.RestoreArgs("--from", file)...)
		s.start(restored)
		s.await("the index to be built", func() error {
			if found, err := restored.Ask("FT.SEARCH", "idx", "@a:[1 1]", "NOCONTENT"); fmt.Sprint(found) != "[1 h]" {
				return fmt.Errorf("FT.SEARCH returns %v, %v", found, err)
			}
			return nil
		})
	})
}

func TestStoreNeverBlocksWrites(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		s := newSite(t)
		s.start(s.newNodes(1, "--backup-interval", "1", "--max-log-bytes", "16mb")...)
		p := s.Nodes[0]
		for _, fault := range []struct {
			behavior objectstest.Behavior
			problem  string
		}{
			{objectstest.Hang(), "the lease"},
			{objectstest.Full(), "full"},
			{objectstest.WrongCredentials(), "credentials"},
		} {
			s.awaitUploaded()
			end := s.bucket.Inject(fault.behavior)
			s.awaitProblem(p, fault.problem)
			began := time.Now()
			for range 24 {
				p.Must("SET", "filler", strings.Repeat("x", 1<<20))
			}
			p.Must("SAVE")
			if took := time.Since(began); took > 15*time.Second {
				t.Errorf("the writes took %v", took)
			}
			if size := p.Figure("raft", "raft_log_bytes"); size > 16<<20 {
				t.Errorf("the log has %d bytes", size)
			}
			t.ExpectRun(2, "status -p "+p.Port(), "The uploads to the bucket fail", "s ago")
			end()
		}
		s.awaitUploaded()
		t.ExpectRun(0, "check "+s.url+s.keyFlag(), "Restored 1 keys")
		shown := fmt.Sprint(p.LogText(), p.Must("INFO", "everything"), p.Must("CONFIG", "GET", "*"))
		if strings.Contains(shown, objectstest.SecretKey) {
			t.Error("the secret key is shown")
		}
		p.AwaitOutput("a new base backup closes the gap", 1)
	})
}
