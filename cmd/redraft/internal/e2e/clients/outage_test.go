package clients

import (
	"bytes"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

const (
	outageTime     = 30 * time.Second
	outageJobs     = 30
	outagePatience = 3 * time.Minute // Celery looks for unconfirmed jobs only every 100 s
)

// TestClientsOutage takes the majority away from busy workers of Celery and RQ, with unavailable-reply close. They must finish all jobs
// afterwards. A worker may exit only if workers of its kind also exit when redis-server is down for as long.
func TestClientsOutage(t *testing.T) { harness.Processes(t, testClientsOutage) }

func testClientsOutage(t *harness.T) {
	if os.Getenv("REDRAFT_CLIENTS") != "1" || !harness.Nightly() {
		t.Skip("skipped without REDRAFT_CLIENTS=1 and REDRAFT_NIGHTLY=1; make nightly sets them")
	}
	requireJobQueues(t)
	harness.RequirePrograms(t, "redis-server")
	var exitsWithRedis map[string]int
	t.Run("redis-server", func(t *harness.T) {
		p := t.NewNode("redis")
		p.Bin = "redis-server"
		p.Args = []string{"--bind", "127.0.0.1", "--port", p.Port(), "--dir", t.TempDir(), "--appendonly", "yes"}
		p.Start().Ready()
		exitsWithRedis = jobsThroughOutage(t, p, p)
	})
	t.Run("redraft", func(t *harness.T) {
		nodes := t.StartCluster(3, "--unavailable-reply", "close")
		for queue, exits := range jobsThroughOutage(t, nodes[2], nodes[:2]...) {
			if exits > 0 && exitsWithRedis[queue] == 0 {
				t.Errorf("%d workers of %s have exited, and none with redis-server", exits, queue)
			}
		}
	})
}

// jobsThroughOutage connects workers to server, and kills the victims while each worker is in a job. After the outage it restarts the
// workers that have exited, and returns their number for each queue.
func jobsThroughOutage(t *harness.T, server *harness.Node, victims ...*harness.Node) (exits map[string]int) {
	celery, rq := jobQueues()[0], jobQueues()[1]
	celery.worker = append(celery.worker, "--concurrency", "1")
	holds := []string{t.TempDir(), t.TempDir()}
	runs := []*jobRun{startHeldJobs(t, celery, server, holds[0]), startHeldJobs(t, rq, server, holds[1])}
	for _, p := range victims {
		p.Kill()
	}
	for _, hold := range holds {
		if err := os.RemoveAll(hold); err != nil {
			t.Fatal(err)
		}
	}
	time.Sleep(outageTime)
	for _, p := range victims {
		p.Start()
	}
	server.MustEventually("SET", "available", "yes")
	back := time.Now()
	for slices.ContainsFunc(runs, (*jobRun).hasJobsLeft) && time.Since(back) < outagePatience {
		for _, r := range runs {
			r.supervise()
		}
		time.Sleep(jobInterval)
	}
	t.Logf("waited for the jobs for %v after the outage", time.Since(back).Round(time.Second))
	exits = map[string]int{}
	for _, r := range runs {
		r.supervise()
		r.summarize(server, func(what string, j *job, _ []job) {
			if len(j.done) == 0 {
				t.Error(what)
			}
		})
		for _, p := range r.workers {
			log, _ := os.ReadFile(p.Log) // the log of all its runs
			if bytes.Contains(log, []byte("UNCERTAIN")) || bytes.Contains(log, []byte("CLUSTERDOWN")) {
				t.Errorf("%s has received an error instead of a closed connection", p.Name)
			}
		}
		exits[r.name] = len(r.ended)
	}
	return exits
}

// startHeldJobs returns when all jobs are queued, and each worker waits in one of them until the directory hold is removed.
func startHeldJobs(t *harness.T, q jobQueue, server *harness.Node, hold string) *jobRun {
	r := startJobs(t, q, outageJobs, func(string) string { return server.Addr }, "JOBS_HOLD="+hold)
	redistest.Eventually(t, q.name+" to queue its jobs", func() bool { return !r.producing() })
	redistest.Eventually(t, "the workers of "+q.name+" to be busy", func() bool {
		held, _ := os.ReadDir(hold)
		return len(held) == jobClients
	})
	return r
}

func (r *jobRun) hasJobsLeft() bool {
	return slices.ContainsFunc(r.history(), func(j job) bool { return len(j.done) == 0 })
}
