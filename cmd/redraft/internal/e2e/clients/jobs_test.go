package clients

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// jobQueue is software for job queues, with a program in testdata/jobs.
type jobQueue struct {
	name     string
	list     string   // the key of the jobs that wait for a worker
	worker   []string // the command of a worker
	producer []string // the command of a producer, without its arguments
}

func jobQueues() []jobQueue {
	const python = "/usr/bin/python3" // the one that Debian's packages are for
	return []jobQueue{
		{"Celery", "celery", []string{python, "-m", "celery", "-A", "celery_jobs", "worker", "-n", "%n"}, []string{python, "celery_jobs.py"}},
		{"RQ", "rq:queue:default", []string{"/usr/bin/rq", "worker"}, []string{python, "rq_jobs.py"}},
		{"Sidekiq", "queue:default", []string{"/usr/bin/sidekiq", "-r", "./sidekiq_jobs.rb"}, []string{"ruby", "sidekiq_jobs.rb"}},
	}
}

const (
	jobClients  = 3                      // workers and producers of each queue
	jobInterval = 240 * time.Millisecond // between the jobs of a queue
	jobPatience = 10 * time.Second       // a job counts as lost if no job is done for this long
)

// jobRun is a job queue in use.
type jobRun struct {
	jobQueue
	t         *harness.T
	jobs      int
	executed  string // the file to which the workers write the numbers of the jobs, each with the time
	workers   []*harness.Node
	producers []*harness.Node
	ended     map[*harness.Node]int // how often each worker has exited
}

// job records what happened to a job.
type job struct {
	sent    time.Time   // when the producer began to send it
	problem string      // the error that the producer got
	done    []time.Time // when it was executed
}

// startJobs starts the workers and producers of a queue. address returns the address of the server for the program with this name.
// env has further variables for all of them.
func startJobs(t *harness.T, q jobQueue, jobs int, address func(name string) string, env ...string) *jobRun {
	t.Helper()
	dir, err := filepath.Abs("testdata/jobs")
	if err != nil {
		t.Fatal(err)
	}
	r := &jobRun{jobQueue: q, t: t, jobs: jobs, ended: map[*harness.Node]int{}, executed: filepath.Join(t.TempDir(), "executed")}
	start := func(name string, command []string) *harness.Node {
		url := "redis://" + address(name) + "/0"
		p := &harness.Node{T: t, Name: name, Bin: command[0], WorkDir: dir, Log: filepath.Join(t.TempDir(), "log"),
			Env: []string{"JOBS_URL=" + url,
				"JOBS_EXECUTED=" + r.executed, "REDIS_URL=" + url, "RQ_REDIS_URL=" + url, "PYTHONPATH=" + dir, "PYTHONDONTWRITEBYTECODE=1"}}
		p.Env = append(p.Env, env...)
		for _, word := range command[1:] {
			p.Args = append(p.Args, strings.ReplaceAll(word, "%n", name))
		}
		r.run(p)
		return p
	}
	for i := range jobClients {
		r.workers = append(r.workers, start(fmt.Sprintf("%s-worker%d", q.name, i+1), q.worker))
	}
	for i := range jobClients {
		numbers := []string{strconv.Itoa(i), strconv.Itoa(jobClients), strconv.Itoa(jobs), fmt.Sprint(jobInterval.Seconds() * jobClients)}
		r.producers = append(r.producers, start(fmt.Sprintf("%s-producer%d", q.name, i+1), slices.Concat(q.producer, numbers)))
	}
	return r
}

// run starts a program, whose own processes also end with the test.
func (r *jobRun) run(p *harness.Node) {
	p.Start()
	group := -p.Pid()
	r.t.Cleanup(func() { _ = syscall.Kill(group, syscall.SIGKILL) })
}

// supervise restarts workers that have exited, as a supervisor does.
func (r *jobRun) supervise() {
	for _, p := range r.workers {
		if p.Exited() {
			output := p.LogText()
			r.t.Logf("%s has ended:\n%s", p.Name, output[max(0, len(output)-3000):])
			r.ended[p]++
			r.run(p)
		}
	}
}

// producing reports whether there are jobs left to send.
func (r *jobRun) producing() bool {
	return slices.ContainsFunc(r.producers, func(p *harness.Node) bool { return !p.Exited() })
}

// history returns what has happened to the jobs so far.
func (r *jobRun) history() []job {
	r.t.Helper()
	all := make([]job, r.jobs)
	read := func(path string, found func(j *job, at time.Time, rest string)) {
		b, _ := os.ReadFile(path)
		b = b[:bytes.LastIndexByte(b, '\n')+1] // the program may be writing the last line
		for s := bufio.NewScanner(strings.NewReader(string(b))); s.Scan(); {
			words := strings.SplitN(s.Text(), " ", 3)
			n, err := strconv.Atoi(words[0])
			if err != nil || len(words) < 2 || n >= len(all) {
				continue // a message of the program
			}
			seconds, err := strconv.ParseFloat(words[1], 64)
			if err != nil {
				r.t.Fatalf("%s: %q", path, s.Text())
			}
			found(&all[n], time.UnixMicro(int64(seconds*1e6)), strings.Join(words[2:], ""))
		}
	}
	for _, p := range r.producers {
		read(p.Log, func(j *job, at time.Time, problem string) { j.sent, j.problem = at, problem })
	}
	read(r.executed, func(j *job, at time.Time, _ string) { j.done = append(j.done, at) })
	return all
}

// await waits until all jobs are done or progress stops, and returns what happened to them.
func (r *jobRun) await() []job {
	r.t.Helper()
	for began := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		missing := 0
		last := began
		all := r.history()
		for _, j := range all {
			if len(j.done) == 0 {
				missing++
			}
			for _, at := range j.done {
				if at.After(last) {
					last = at
				}
			}
		}
		if missing == 0 || time.Since(last) > jobPatience {
			return all
		}
	}
}

// disturbed reports whether a node stopped at a moment when the job may have been on its way to a worker, or from its producer. all are the
// jobs of the queue.
func (j *job) disturbed(ends []time.Time, all []job) bool {
	handedOut := time.Now() // at the latest, because the queue is first in, first out
	for _, other := range all {
		if len(other.done) > 0 && other.sent.After(j.sent.Add(time.Second)) && other.done[0].Before(handedOut) {
			handedOut = other.done[0]
		}
	}
	if len(j.done) > 0 {
		handedOut = j.done[len(j.done)-1]
	}
	return slices.ContainsFunc(ends, func(end time.Time) bool {
		return end.After(j.sent.Add(-time.Second)) && end.Before(handedOut.Add(time.Second))
	})
}

// summarize prints the counts. It calls wrong for each job that was lost, repeated or not accepted. Jobs that are still in the queue are
// among
// the lost ones.
func (r *jobRun) summarize(server *harness.Node, wrong func(what string, j *job, all []job)) {
	r.t.Helper()
	all := r.await()
	counts := map[string]int{"lost": 0, "repeated": 0, "not accepted": 0}
	for i := range all {
		j := &all[i]
		what := ""
		switch {
		case j.problem != "":
			what = "not accepted"
		case len(j.done) == 0:
			what = "lost"
		case len(j.done) > 1:
			what = "repeated"
		default:
			continue
		}
		counts[what]++
		wrong(fmt.Sprintf("%s: job %d, sent at %v, was %s %s", r.name, i, j.sent, what, j.problem), j, all)
	}
	ended := 0
	for _, n := range r.ended {
		ended += n
	}
	r.t.Logf("%s: %d jobs, %d lost (%v still in the queue), %d repeated, %d not accepted; workers ended %d times", r.name, len(all),
		counts["lost"], server.Must("LLEN", r.list), counts["repeated"], counts["not accepted"], ended)
}

// TestClientsJobs runs the workers of Celery, RQ and Sidekiq behind a load balancer, while the leadership is handed over, and the leader is
// killed or restarted, every few seconds. Workers must not exit, and jobs must not be lost or repeated, unless a node stopped at that
// moment. An orderly stop counts too: when one connection is closed, Celery drops its other connections, even with a job on its way.
//
// The long form compares that with a single redis-server. make test-clients runs it.
func TestClientsJobs(t *testing.T) { harness.Processes(t, testClientsJobs) }

func testClientsJobs(t *harness.T) {
	if os.Getenv("REDRAFT_CLIENTS") != "1" {
		t.Skip("skipped without REDRAFT_CLIENTS=1; make test-clients sets it")
	}
	requireJobQueues(t)
	jobs := 80
	if harness.Nightly() {
		jobs = 500
	}
	kills := 0
	t.Run("redraft", func(t *harness.T) { kills = jobsOnCluster(t, jobs) })
	if harness.Nightly() {
		t.Run("redis-server", func(t *harness.T) { jobsOnRedis(t, jobs, kills) })
	}
}

// jobsOnCluster returns how many nodes were killed or restarted.
func jobsOnCluster(t *harness.T, jobs int) int {
	nodes := t.StartCluster(3)
	b := newBalancer(nodes)
	var runs []*jobRun
	for _, q := range jobQueues() {
		runs = append(runs, startJobs(t, q, jobs, func(name string) string { return b.listen(t, name) }))
	}
	awaitFirstJobs(t, runs)
	for _, r := range runs {
		for _, p := range r.workers {
			b.awaitWorker(t, p.Name)
		}
	}
	var ends []time.Time
	for i := 0; slices.ContainsFunc(runs, (*jobRun).producing); i++ {
		lead := nodes[harness.Leader(t, nodes)]
		what := []string{"transfer", "kill", "transfer", "restart"}[i%4]
		ended := lead
		before := b.closures(lead)
		switch what {
		case "transfer":
			before = b.closures(nil)
			ended = nil
			lead.Must("RAFT", "TRANSFER")
		case "kill":
			ends = append(ends, time.Now())
			lead.Kill()
		case "restart":
			ends = append(ends, time.Now())
			lead.Stop()
		}
		time.Sleep(time.Second) // for the clients
		if ended != nil {
			t.Logf("%s of %s at %v", what, lead.Name, ends[len(ends)-1])
			lead.Start()
		}
		time.Sleep(time.Second)
		if n := b.closures(ended) - before; n > 0 {
			t.Errorf("%s of %s: the other nodes have closed %d connections", what, lead.Name, n)
		}
		for _, r := range runs {
			r.supervise()
		}
	}
	for _, r := range runs {
		r.summarize(nodes[harness.Leader(t, nodes)], func(what string, j *job, all []job) {
			t.Log(what)
			if !j.disturbed(ends, all) {
				t.Error("no node had ended at that moment")
			}
		})
	}
	for _, r := range runs {
		for _, p := range r.workers {
			if ended, interrupted := r.ended[p], b.interrupted(p.Name); ended > interrupted {
				t.Errorf("%s has ended %d times, and only %d commands were interrupted because a node ended", p.Name, ended, interrupted)
			}
		}
	}
	t.Logf("%d nodes were killed or restarted", len(ends))
	return len(ends)
}

// jobsOnRedis does the same with one redis-server, which is killed as often. It only prints the counts.
func jobsOnRedis(t *harness.T, jobs, kills int) {
	harness.RequirePrograms(t, "redis-server")
	p := t.NewNode("redis")
	p.Bin = "redis-server"
	p.Args = []string{"--port", p.Port(), "--dir", t.TempDir(), "--appendonly", "yes"}
	p.Start().Ready()
	var runs []*jobRun
	for _, q := range jobQueues() {
		runs = append(runs, startJobs(t, q, jobs, func(string) string { return p.Addr }))
	}
	awaitFirstJobs(t, runs)
	pause := time.Duration(jobs) * jobInterval / time.Duration(kills)
	for range kills {
		p.Kill()
		time.Sleep(time.Second)
		p.Start()
		time.Sleep(max(0, pause-time.Second))
		for _, r := range runs {
			r.supervise()
		}
	}
	for _, r := range runs {
		for _, producer := range r.producers {
			for !producer.Exited() {
				time.Sleep(jobInterval)
			}
		}
		r.summarize(p, func(string, *job, []job) {})
	}
	t.Logf("redis-server was killed %d times", kills)
}

// awaitFirstJobs waits until each queue works.
func awaitFirstJobs(t *harness.T, runs []*jobRun) {
	t.Helper()
	for _, r := range runs {
		redistest.Eventually(t, r.name+" to execute a job", func() error {
			if !slices.ContainsFunc(r.history(), func(j job) bool { return len(j.done) > 0 }) {
				return errors.New("it has not happened yet")
			}
			return nil
		})
	}
}

// requireJobQueues skips the test if Celery, RQ or Sidekiq is missing. In CI, the test fails instead.
func requireJobQueues(t *harness.T) {
	t.Helper()
	t.NeedsRealTime("the job queues")
	for _, command := range [][]string{{"/usr/bin/python3", "-c", "import celery, rq, redis"}, {"ruby", "-e", "require 'sidekiq'"}} {
		if exec.Command(command[0], command[1:]...).Run() == nil {
			continue
		}
		if os.Getenv("REDRAFT_CI") == "1" {
			t.Fatalf("%q fails, and CI must not skip this test", command)
		}
		t.Skipf("skipped: %q fails (Debian: python3-celery, python3-rq, ruby-sidekiq)", command)
	}
}
