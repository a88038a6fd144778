package uploader

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cmd/redraft/internal/bucket"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects/objectstest"
)

var errOutage = errors.New("the store is down")

func outage(string, string) error { return errOutage }

// countRequests counts the calls of each method of a store from now on.
func countRequests(store *objectstest.Memory) (counts func() string) {
	var mu sync.Mutex
	calls := map[string]int{}
	store.SetFault(func(op, _ string) error {
		mu.Lock()
		defer mu.Unlock()
		calls[op]++
		return nil
	})
	return func() string {
		mu.Lock()
		defer mu.Unlock()
		return fmt.Sprint(calls)
	}
}

// The manual derives the requests per day from these figures.
func TestRequests(t *testing.T) {
	simulate(t, func(t *testing.T, store *objectstest.Memory) {
		m := newModel(t, store, "a", 3).startAll()
		time.Sleep(time.Minute + time.Second/2)
		counts := countRequests(store)
		time.Sleep(10 * time.Minute)
		if got, want := counts(), "map[Open:60 Replace:60]"; got != want {
			t.Errorf("idle: %s, want %s", got, want)
		}
		m.work(time.Minute, time.Second)
		counts = countRequests(store)
		m.work(10*time.Minute, time.Second)
		if got, want := counts(), "map[Create:180 Open:60 Replace:70]"; got != want {
			t.Errorf("under load: %s, want %s", got, want)
		}
		m.expectCurrent("")
	})
}

func TestTakeoverLeavesNoGap(t *testing.T) {
	simulate(t, func(t *testing.T, store *objectstest.Memory) {
		m := newModel(t, store, "a", 3).startAll()
		for dead := range 3 {
			m.work(27*time.Second, time.Second)
			m.kill(dead)
			for group := range 3 {
				m.elect(group, (dead+1+group%2)%3)
			}
			m.work(6*time.Second, time.Second)
			if spans := m.expectCurrent(""); len(spans) != 1 {
				t.Fatalf("periods %v", spans)
			}
			m.start(dead)
		}
	})
}

// A leader that is cut off from the other nodes must not write a lease that they cannot recognize.
func TestPartitionBeginsNoBranch(t *testing.T) {
	simulate(t, func(t *testing.T, store *objectstest.Memory) {
		m := newModel(t, store, "a", 1).startAll()
		m.work(25*time.Second, time.Second)
		m.isolated.Store(1)
		m.work(20*time.Second, time.Second)
		m.elect(0, 1)
		m.work(5*time.Second, time.Second)
		if age, _ := m.expectRestorable(""); age > 10*time.Second || len(m.branches()) != 1 {
			t.Errorf("the checkpoint is %v old, in one of %d branches", age, len(m.branches()))
		}
	})
}

func TestFullStoreBeginsNoBranch(t *testing.T) {
	simulate(t, func(t *testing.T, store *objectstest.Memory) {
		m := newModel(t, store, "a", 1).startAll()
		m.work(25*time.Second, time.Second)
		store.SetFault(func(op, name string) error {
			if op == "Replace" {
				return errOutage
			}
			return nil
		})
		for range 2 * keptNonces {
			m.work(10*time.Second, time.Second)
			m.killAll()
			m.startAll()
		}
		store.SetFault(nil)
		m.work(15*time.Second, time.Second)
		m.expectCurrent("")
	})
}

// A nonce that a former leader has used must not come back when that node leads again, because a copy may know it.
func TestNoncesAreNotReused(t *testing.T) {
	simulate(t, func(t *testing.T, store *objectstest.Memory) {
		m := newModel(t, store, "a", 1).startAll()
		time.Sleep(15 * time.Second)
		seen := map[string]bool{}
		for _, leader := range []int{1, 0, 1, 0} {
			m.elect(0, leader)
			time.Sleep(3 * time.Second)
			nonce := m.branches()[0].Lease.Nonce
			if seen[nonce] {
				t.Fatal("the lease has an earlier nonce")
			}
			seen[nonce] = true
		}
	})
}

func TestIdleGroupKeepsItsBase(t *testing.T) {
	simulate(t, func(t *testing.T, store *objectstest.Memory) {
		m := newModel(t, store, "a", 1)
		m.work(2*youngLog*time.Second, time.Second)
		m.startAll()
		time.Sleep(time.Minute)
		counts := countRequests(store)
		time.Sleep(relistInterval + time.Minute)
		if strings.Contains(counts(), "Upload") {
			t.Errorf("requests: %s", counts())
		}
		m.expectCurrent("")
	})
}

// An idle group that is lost has had its slots until then, however old its last entry is.
func TestRetentionOfAbandonedGroup(t *testing.T) {
	simulate(t, func(t *testing.T, store *objectstest.Memory) {
		m := newModel(t, store, "a", 2)
		m.keep = time.Hour
		m.startAll()
		time.Sleep(pruneInterval - 10*time.Minute)
		m.elect(1, -1)
		time.Sleep(time.Minute)
		m.abandoned.Store(1)
		time.Sleep(20 * time.Minute)
		b, groups := m.listings("")
		if spans := b.Spans(groups); len(groups[1].Names()) == 0 || len(spans) != 2 {
			t.Errorf("within the window: objects %v, periods %v", groups[1].Names(), spans)
		}
		time.Sleep(pruneInterval)
		b, groups = m.listings("")
		if len(groups[1].Names()) != 0 || len(b.Lease.Checkpoint.Groups) != 1 {
			t.Errorf("after the window: objects %v, checkpoint %v", groups[1].Names(), b.Lease.Checkpoint)
		}
	})
}

func TestRestartContinuesAtOnce(t *testing.T) {
	simulate(t, func(t *testing.T, store *objectstest.Memory) {
		m := newModel(t, store, "a", 2).startAll()
		for _, downtime := range []time.Duration{time.Second, time.Hour} {
			m.work(25*time.Second, time.Second)
			m.killAll()
			time.Sleep(downtime)
			m.startAll()
			m.work(5*time.Second, time.Second)
			m.expectCurrent("")
		}
		if n := len(m.branches()); n != 1 {
			t.Errorf("%d branches", n)
		}
	})
}

func TestCloseUploadsTheRest(t *testing.T) {
	simulate(t, func(t *testing.T, store *objectstest.Memory) {
		m := newModel(t, store, "a", 3).startAll()
		m.work(28*time.Second, time.Second)
		m.node(0).Close()
		if age, _ := m.expectRestorable(""); age > time.Second {
			t.Errorf("the checkpoint is %v old", age)
		}
	})
}

// All nodes may be replaced while no round can tell them about the lease.
func TestReplacementDuringOutage(t *testing.T) {
	replacements := map[string]func(m *model){
		"in quick succession": func(m *model) {
			for i := range m.nodes {
				m.replace(i)
				time.Sleep(100 * time.Millisecond)
			}
		},
		"by nodes that learn the membership late": func(m *model) {
			for i := range m.nodes {
				m.joining.Store(int64(1 + i))
				m.replace(i)
				time.Sleep(3 * tick)
				m.joining.Store(0)
				time.Sleep(2 * tick)
			}
		},
		"by nodes that first reach only each other": func(m *model) {
			m.isolated.Store(1)
			m.replace(1)
			m.replace(2)
			time.Sleep(2 * pollTimeout)
			m.isolated.Store(0)
			time.Sleep(2 * pollTimeout)
			m.replace(0)
		},
	}
	for name, replaceAll := range replacements {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, store *objectstest.Memory) {
				m := newModel(t, store, "a", 1).startAll()
				m.work(25*time.Second, time.Second)
				store.SetFault(outage)
				replaceAll(m)
				store.SetFault(nil)
				m.work(time.Minute, time.Second)
				if n := len(m.branches()); n != 1 {
					t.Fatalf("%d branches", n)
				}
				m.expectCurrent("")
			})
		})
	}
}

// The questions that new nodes ask each other must not hide that the leader runs no rounds.
func TestLeaderWithoutUploader(t *testing.T) {
	for _, followers := range [][]int{{1}, {1, 2}} {
		t.Run(fmt.Sprint(followers), func(t *testing.T) {
			simulate(t, func(t *testing.T, store *objectstest.Memory) {
				m := newModel(t, store, "a", 1)
				for _, i := range followers {
					m.start(i)
				}
				time.Sleep(2 * time.Minute)
				m.expectProblem(errNoRounds.Error())
			})
		})
	}
}

func TestOutage(t *testing.T) {
	for _, compacts := range []bool{false, true} {
		t.Run(fmt.Sprint("compacts=", compacts), func(t *testing.T) {
			simulate(t, func(t *testing.T, store *objectstest.Memory) {
				m := newModel(t, store, "a", 2).startAll()
				m.work(time.Minute, time.Second)
				store.SetFault(outage)
				m.work(10*time.Minute, time.Second)
				m.expectProblem(errOutage.Error())
				if age := m.node(2).Status().Age; age < 10*time.Minute || age > 10*time.Minute+11*time.Second {
					t.Errorf("a follower reports the age %v", age)
				}
				wantSpans := 1
				if compacts {
					m.compact()
					wantSpans++
				}
				store.SetFault(nil)
				m.work(30*time.Second, time.Second)
				if spans := m.expectCurrent(""); len(spans) != wantSpans {
					t.Errorf("periods %v, want %d", spans, wantSpans)
				}
			})
		})
	}
}

// A base backup that fails must hold back the checkpoint, because the entries after a gap are useless without it.
func TestFailingBase(t *testing.T) {
	simulate(t, func(t *testing.T, store *objectstest.Memory) {
		m := newModel(t, store, "a", 2).startAll()
		m.work(time.Minute, time.Second)
		store.SetFault(outage)
		m.work(time.Minute, time.Second)
		m.compact()
		store.SetFault(func(op, name string) error {
			if op == "Upload" && strings.Contains(name, "group-1") {
				return errOutage
			}
			return nil
		})
		m.work(time.Minute, time.Second)
		m.expectProblem("group 1: uploading a base backup")
		if age, _ := m.expectRestorable(""); age < 2*time.Minute {
			t.Errorf("the checkpoint is only %v old", age)
		}
		store.SetFault(nil)
		m.work(90*time.Second, time.Second)
		m.expectCurrent("")
	})
}

func TestSegmentsAreBounded(t *testing.T) {
	simulate(t, func(t *testing.T, store *objectstest.Memory) {
		m := newModel(t, store, "a", 1).startAll()
		time.Sleep(15 * time.Second)
		const size = segmentBytes / 4
		for range 9 {
			m.write(0, size)
		}
		time.Sleep(2 * time.Second)
		_, groups := m.listings("")
		if head := groups[0].Head(); head.Last != 9 || head.Size > segmentBytes+size {
			t.Errorf("before the next round, the newest segment is %+v", head)
		}
		time.Sleep(10 * time.Second)
		m.expectCurrent("")
	})
}

func TestEmptiedBucket(t *testing.T) {
	simulate(t, func(t *testing.T, store *objectstest.Memory) {
		m := newModel(t, store, "a", 2).startAll()
		m.work(200*time.Second, time.Second)
		all, err := store.List(t.Context(), "", "")
		check(t, err)
		for _, o := range all {
			check(t, store.Delete(t.Context(), o.Name))
		}
		m.work(30*time.Second, time.Second)
		m.expectCurrent("")
	})
}

// While group 0 has no leader, the data groups serve clients, so nobody may restore the cluster elsewhere.
func TestLeaseOutlastsGroupZero(t *testing.T) {
	simulate(t, func(t *testing.T, store *objectstest.Memory) {
		m := newModel(t, store, "a", 3).startAll()
		m.work(time.Minute, time.Second)
		m.elect(0, -1)
		for range 100 {
			m.work(time.Second, time.Second)
			if !m.branches()[0].Running {
				t.Fatal("the lease has expired")
			}
		}
		m.expectProblem("no node uploads group 0")
		m.elect(0, 0)
		m.work(15*time.Second, time.Second)
		m.expectCurrent("")
	})
}

func TestSecondClusterWritesNothing(t *testing.T) {
	for _, kind := range []string{"other", "copy"} {
		t.Run(kind, func(t *testing.T) {
			simulate(t, func(t *testing.T, store *objectstest.Memory) {
				m := newModel(t, store, "a", 2).startAll()
				m.work(time.Minute, time.Second)
				second := newModel(t, store, "b", 2)
				if kind == "copy" {
					second = m.copy()
				}
				m.work(25*time.Second, time.Second)
				second.startAll()
				work := func(d time.Duration) {
					var both sync.WaitGroup
					both.Go(func() { second.work(d, time.Second) })
					m.work(d, time.Second)
					both.Wait()
				}
				work(2 * time.Minute)
				store.SetFault(outage) // both see an expired lease afterwards
				work(123 * time.Second)
				store.SetFault(nil)
				work(time.Minute)
				check(t, store.Delete(t.Context(), "lease.json"))
				work(time.Minute)
				second.expectProblem("cluster a (node node-0")
				m.expectCurrent("")
				if n := len(m.branches()); n != 1 {
					t.Fatalf("%d branches", n)
				}

				// The second cluster takes over once the first has stopped, but a restore does not follow it unasked.
				m.killAll()
				second.work(80*time.Second, time.Second)
				all := m.branches()
				if _, err := all.Choose("", time.Time{}); !errors.Is(err, bucket.ErrFork) {
					t.Fatalf("Choose: %v", err)
				}
				m.expectRestorable(all[0].Name)
				second.expectCurrent(all[1].Name)

				// The first cluster returns to its own branch.
				second.killAll()
				m.startAll().work(80*time.Second, time.Second)
				m.expectCurrent(all[0].Name)
				second.expectRestorable(all[1].Name)
			})
		})
	}
}

// A cluster that goes back to disk snapshots begins a branch, even if it still knows the lease.
func TestRollback(t *testing.T) {
	for _, lost := range []time.Duration{3 * time.Second, time.Minute} {
		t.Run(lost.String(), func(t *testing.T) {
			simulate(t, func(t *testing.T, store *objectstest.Memory) {
				m := newModel(t, store, "a", 1).startAll()
				m.work(62*time.Second, time.Second)
				old := m.copy()
				m.work(lost, time.Second)
				m.write(0, segmentBytes)
				time.Sleep(2 * time.Second)
				m.killAll()
				old.startAll().work(80*time.Second, time.Second)
				all := m.branches()
				if len(all) != 2 {
					t.Fatalf("%d branches", len(all))
				}
				m.expectRestorable(all[0].Name)
				old.expectCurrent(all[1].Name)
			})
		})
	}
}

func TestRestoredClusterReplacesItsSource(t *testing.T) {
	simulate(t, func(t *testing.T, store *objectstest.Memory) {
		m := newModel(t, store, "a", 1).startAll()
		m.work(time.Minute, time.Second)
		before := time.Now()
		m.killAll()
		time.Sleep(bucket.LeaseDuration)
		restored := newModel(t, store, "b", 1)
		check(t, NoteRestore(fileutil.Disk{}, restored.dirs[2], store.URL(""), m.branches().AsReplaced())) // not on the leader
		restored.startAll().work(8*time.Second, time.Second)
		restored.expectCurrent("")
		if b, err := m.branches().Choose("", before); err != nil || b.Cluster != "a" {
			t.Errorf("for an earlier time: %+v, %v", b, err)
		}

		// If the old cluster comes back after all, neither replaces the other.
		restored.killAll()
		m.startAll().work(80*time.Second, time.Second)
		if _, err := m.branches().Choose("", time.Time{}); !errors.Is(err, bucket.ErrFork) {
			t.Errorf("Choose: %v", err)
		}
	})
}

func TestRetention(t *testing.T) {
	simulate(t, func(t *testing.T, store *objectstest.Memory) {
		other := newModel(t, store, "other", 1).startAll()
		other.work(time.Minute, time.Second)
		other.killAll()
		m := newModel(t, store, "a", 2)
		m.keep = 2 * time.Hour
		m.startAll().work(2*time.Minute, time.Second)
		all := m.branches()
		foreign := bucket.GroupDir(all[1].Name, 0) + "log/0-notes.txt"
		check(t, store.Create(t.Context(), foreign, []byte("not redraft's")))
		m.work(pruneInterval, 10*time.Minute)
		time.Sleep(10 * time.Second)

		spans := m.expectCurrent(all[1].Name)
		if reach := time.Since(time.UnixMilli(spans[0].From)); len(spans) != 1 || reach < m.keep || reach > m.keep+80*time.Minute {
			t.Errorf("the periods %v go back %v", spans, reach)
		}
		other.expectRestorable(all[0].Name)
		if _, _, err := store.Open(t.Context(), foreign); err != nil {
			t.Error(err)
		}
	})
}

// Whatever fails, the checkpoint never claims more than the bucket has, and the uploads recover without a second branch.
func TestRandomFaults(t *testing.T) {
	for seed := range uint64(12) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			simulate(t, func(t *testing.T, store *objectstest.Memory) {
				r := rand.New(rand.NewPCG(seed, 0))
				store.IgnoreConditions(seed%4 == 3)
				m := newModel(t, store, "a", 1+r.IntN(3)).startAll()
				m.work(20*time.Second, time.Second)
				flaky := func(op, _ string) error {
					if op != "Dirs" {
						time.Sleep(rand.N(2 * time.Second))
					}
					if rand.IntN(4) == 0 {
						return errOutage
					}
					return nil
				}
				for range 25 {
					m.isolated.Store(0)
					switch r.IntN(8) {
					case 5:
						m.isolated.Store(1 + r.Int64N(3))
					case 0:
						store.SetFault(outage)
					case 1:
						store.SetFault(flaky)
					case 2:
						store.SetFaultAfter(flaky)
					case 3:
						m.compact()
					case 4:
						i := r.IntN(3)
						m.kill(i)
						m.start(i)
					default:
						m.elect(r.IntN(len(m.logs)), r.IntN(3))
					}
					m.work(time.Duration(1+r.IntN(20))*time.Second, time.Second)
					if r.IntN(3) == 0 {
						store.SetFault(nil)
						store.SetFaultAfter(nil)
						m.expectRestorable("")
					}
				}
				store.SetFault(nil)
				store.SetFaultAfter(nil)
				m.isolated.Store(0)
				m.work(maxBasePause+time.Minute, 5*time.Second)
				m.expectCurrent("")
			})
		})
	}
}
