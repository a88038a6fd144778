package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
	"github.com/redraftdb/redraft/snapshot/meter"
)

const (
	reportEvery  = 2 * time.Second // the time between two lines of progress
	connectLimit = 3 * time.Second // how long the leader may report errors before its first connection to the old server
	stallLimit   = time.Minute     // how long it may report errors later on
	maxLag       = time.Second     // the cluster has caught up if it applies a write within this time
)

// start copies the settings, and makes the cluster replicate the old server. If the nodes cannot connect to it, start undoes its changes.
func (m *migration) start(ctx context.Context, s *survey, p plan) error {
	m.heading("Copying the data")
	if s.contents != "" {
		if err := m.empty(ctx); err != nil {
			return err
		}
	}
	err := m.copySettings(ctx, p.settings)
	if err == nil {
		err = m.follow(ctx, s)
	}
	if err == nil {
		err = m.awaitConnection(ctx)
	}
	switch {
	case err == nil && len(p.settings) > 0:
		m.say("  copied %s", plural(len(p.settings), "setting"))
		return nil
	case err == nil:
		return nil
	case s.resumes || ctx.Err() != nil:
		return fmt.Errorf("%w. %s", err, resumeAdvice)
	}
	if undoErr := cmp.Or(m.cluster.stopFollowing(ctx), m.revertSettings(ctx, p.settings)); undoErr != nil {
		return fmt.Errorf("%w; undoing the changes failed too: %w. %s", err, undoErr, resumeAdvice)
	}
	return fmt.Errorf("%w. The migration was not started, and the cluster has its earlier settings", err)
}

// empty deletes the cluster's keys. The load replaces its function libraries and search indexes.
func (m *migration) empty(ctx context.Context) error {
	if err := m.cluster.stopFollowing(ctx); err != nil {
		return err
	}
	if _, err := m.cluster.do(ctx, "FLUSHALL"); err != nil {
		return fmt.Errorf("deleting the cluster's keys: %w", err)
	}
	return nil
}

// follow gives the cluster the old server's login and address. That also retries a migration that has stopped.
func (m *migration) follow(ctx context.Context, s *survey) error {
	source := m.Sides.Source
	if source.User != "" {
		source.Password = cmp.Or(source.Password, "none") // without masterauth, the leader would not log in as that user
	}
	skips := "no"
	if m.Sides.SkipUnsupported {
		skips = "yes"
	}
	err := m.cluster.set(ctx, "masteruser", source.User, "masterauth", source.Password, "migration-skip-unsupported", skips)
	if err != nil {
		return err
	}
	if s.resumes { // the migration may know the old server by another name
		source.Host, source.Port, _ = net.SplitHostPort(s.info["migration_source"])
	}
	if _, err := m.cluster.do(ctx, "REPLICAOF", source.Host, source.Port); err != nil {
		return fmt.Errorf("the cluster refuses REPLICAOF: %w", err)
	}
	return nil
}

// stopFollowing ends the migration, if there is one, and removes the logins that this or an earlier migration has left.
func (c *cluster) stopFollowing(ctx context.Context) error {
	if _, err := c.do(ctx, "REPLICAOF", "NO", "ONE"); err != nil {
		return fmt.Errorf("ending the migration: %w", err)
	}
	if _, err := c.do(ctx, "ACL", "DELUSER", replicaUser); err != nil && !isReply(err) {
		return fmt.Errorf("deleting the user %s: %w", replicaUser, err)
	}
	return c.forgetSource(ctx)
}

// forgetSource removes the old server's login from the cluster, so that it is not in later backups.
func (c *cluster) forgetSource(ctx context.Context) error {
	return c.set(ctx, "masteruser", "", "masterauth", "", "migration-skip-unsupported", "no")
}

// awaitConnection waits until the old server's snapshot begins to arrive.
func (m *migration) awaitConnection(ctx context.Context) error {
	w := &watcher{migration: m, patience: connectLimit}
	for {
		stage, err := w.poll(ctx)
		if err != nil || stage != stageWaiting {
			return err
		}
	}
}

// awaitCaughtUp waits until the cluster has loaded the snapshot, and keeps up with the old server's writes.
func (m *migration) awaitCaughtUp(ctx context.Context) error {
	w := &watcher{migration: m, patience: stallLimit}
	for {
		stage, err := w.poll(ctx)
		if err != nil {
			return err
		}
		if stage != stageStreaming {
			continue
		}
		if err := m.catchUpWithin(ctx, maxLag); !errors.Is(err, errBehind) {
			return err
		}
	}
}

var errBehind = errors.New("the cluster has fallen behind the old server")

// catchUpWithin is like catchUp, but returns errBehind after limit.
func (m *migration) catchUpWithin(ctx context.Context, limit time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, errBehind)
	defer cancel()
	return m.catchUp(ctx)
}

// catchUp waits until the cluster has every write that the old server had accepted before the call.
func (m *migration) catchUp(ctx context.Context) error {
	m.catchingUp.Lock()
	defer m.catchingUp.Unlock()
	old, err := readInfo(ctx, m.old, "replication")
	if err != nil {
		return fmt.Errorf("asking the old server for its offset: %w", err)
	}
	for pause := time.Millisecond; ; pause = min(2*pause, retryPause) {
		state, err := m.cluster.state(ctx)
		if err = cmp.Or(err, hasEnded(state)); err != nil {
			return err
		}
		sameHistory := state["migration_stage"] == stageStreaming && state["migration_replid"] == old["master_replid"]
		if sameHistory && state.number("migration_offset") >= old.number("master_repl_offset") {
			return nil
		}
		if err := sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// hasEnded returns an error if the cluster's state shows that it no longer replicates.
func hasEnded(state fields) error {
	switch state["migration_stage"] {
	case stageNone:
		return errors.New("someone else has ended the migration")
	case stageStopped:
		reason := strings.Replace(state["migration_error"], "CONFIG SET migration-skip-unsupported yes", "--skip-unsupported", 1)
		return errors.New("the migration has stopped: " + reason)
	}
	return nil
}

// A watcher polls the state of the migration, and prints its progress.
type watcher struct {
	*migration
	patience time.Duration // how long the leader may report a problem

	polled       bool
	reported     time.Time // when the progress was last looked at
	problemSince time.Time // zero while there is no problem
	loaded       int64     // bytes of the snapshot at the last report
}

// poll returns the stage of the migration. Every call but the first pauses briefly.
func (w *watcher) poll(ctx context.Context) (stage string, err error) {
	if !w.polled {
		w.polled = true
		w.reported = time.Now()
	} else if err := sleep(ctx, retryPause); err != nil {
		return "", err
	}
	state, err := w.cluster.state(ctx)
	if err = cmp.Or(err, hasEnded(state)); err != nil {
		return "", err
	}
	if time.Since(w.reported) >= reportEvery {
		w.reported = time.Now()
		err = w.report(ctx, state)
	}
	return state["migration_stage"], err
}

// report prints the progress. It returns an error if the leader has had a problem for too long.
func (w *watcher) report(ctx context.Context, state fields) error {
	work := w.leadersView(ctx)
	if work.Waiting == "" {
		w.problemSince = time.Time{}
	} else if w.problemSince.IsZero() {
		w.problemSince = time.Now()
	}
	switch stage := state["migration_stage"]; {
	case work.Waiting != "" && time.Since(w.problemSince) >= w.patience:
		return fmt.Errorf("the cluster cannot replicate %s: %s. Fix that, or %s", state["migration_source"], work.Waiting, importAdvice)
	case work.Waiting != "":
		w.say("  retrying: %s", work.Waiting)
	case stage == stageWaiting:
		w.say("  waiting for the old server's snapshot")
	case stage == stageLoading:
		w.reportLoad(state.number("migration_loaded_bytes"), work.Total)
	default:
		old, err := readInfo(ctx, w.old, "replication")
		if err != nil {
			return fmt.Errorf("asking the old server for its offset: %w", err)
		}
		w.say("  catching up: %s of writes to apply", meter.Size(max(0, old.number("master_repl_offset")-state.number("migration_offset"))))
	}
	return nil
}

// reportLoad prints how much of the snapshot is loaded. total is 0 if it is unknown.
func (w *watcher) reportLoad(done, total int64) {
	if done < w.loaded {
		w.say("  the load has restarted. If the leader has not changed, raise the old server's client-output-buffer-limit for replicas")
	}
	w.loaded = done
	if total < done || total == 0 {
		w.say("  loading the snapshot: %s", meter.Size(done))
		return
	}
	w.say("  loading the snapshot: %d%% (%s of %s)", 100*done/total, meter.Size(done), meter.Size(total))
}

// leadersView returns what only the leader knows: the estimated size of the snapshot, and problems with the link. It returns the zero value
// if the leader cannot be asked.
func (w *watcher) leadersView(ctx context.Context) overview.Work {
	reply, _ := w.cluster.do(ctx, "INFO", "overview")
	text, _ := reply.(string)
	c, _ := overview.Parse(text)
	for _, work := range c.Work {
		if work.Kind == overview.Migration {
			return work
		}
	}
	return overview.Work{}
}
