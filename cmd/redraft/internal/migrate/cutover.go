package migrate

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/transfer"
)

// With FAILOVER, the old server pauses its writes, waits for the leader's acknowledgement, and sends PSYNC … FAILOVER to the leader. The
// cluster then accepts writes, and the old server becomes its replica. On its own, this can go wrong in two ways:
//
//   - If the old server cannot connect, it stays paused forever.
//   - If the connection breaks after the cluster has taken over, the old server resumes as a master, and both sides accept writes.
//
// So the cut-over holds its own pause, CLIENT PAUSE WRITE, until it knows the outcome:
//
//  1. Pause the old server, and wait until the cluster has every write.
//  2. Send FAILOVER. Abort it if it takes too long. The pause makes that safe.
//  3. If the old server is a master again and the cluster has taken over, make the old server a replica with REPLICAOF, unless it may
//     have accepted a write since the FAILOVER.
//  4. If it is a master again and the cluster still replicates it, wait until the cluster has its current replication ID. An aborted
//     FAILOVER changes that ID, so from then on the cluster refuses a PSYNC … FAILOVER that was delayed.
//  5. End the pause. It also expires by itself, in case this process is killed.

const (
	cutOverAttempts = 3
	failoverTimeout = 3 * time.Second  // how long a FAILOVER may take before it is aborted
	askTimeout      = 2 * time.Second  // limits each question to the cluster while the old server is paused
	pauseLease      = 10 * time.Second // the length of a pause; it is renewed until the outcome is known
	outcomeLimit    = 20 * time.Second // how long the pause is renewed
)

var (
	errNotTakenOver = errors.New("the cut-over has failed, and the old server is still the master")
	errDiverged     = errors.New("the cut-over was interrupted, and now both sides accept writes. Keep your applications on the old server. " +
		"If none of them has written to the cluster, run the command again with --overwrite")
	errRestartedAsMaster = errors.New("the cluster has taken over with all the data, but the old server has restarted as a master, so both " +
		"sides accept writes. Point your applications at the cluster now. Then stop the old server, or attach it as a replica")
)

// confirmCutOver says what the cut-over does, and returns an error unless the user agrees.
func (m *migration) confirmCutOver(ctx context.Context, s *survey) error {
	state, err := m.cluster.info(ctx, "memory")
	if err != nil {
		return err
	}
	formats := s.release.formats()
	m.heading("Cutting over")
	if err := m.checkLimit(state); err != nil {
		return err
	}
	m.say("  The old server will pause its writes briefly, and then reject them. It becomes a replica, and reloads its data from the cluster.")
	if s.needsFormats() {
		m.say("  To keep that copy complete, the cluster gets rdb-version %s and repl-redis-version %s.", formats.RDBVersion, formats.ReplRedisVersion)
	}
	if s.configurable && s.oldInfo["config_file"] != "" {
		m.say("  The old server will try to save its new role in %s.", s.oldInfo["config_file"])
	}
	if skipped := state.number("migration_skipped_keys"); skipped > 0 {
		m.item("warning", "the old server will lose %s that redraft cannot store, so keep a copy of its dump.rdb", plural(skipped, "key"))
	}
	if n, _ := countSentinels(ctx, m.old); n > 0 {
		m.item("warning", "%s", sentinelAdvice)
	}
	agreed, err := m.confirm(ctx, "Cut over now?")
	if err == nil && !agreed {
		err = errors.New("the cluster has not taken over, and keeps replicating the old server")
	}
	return err
}

// cutOver makes the cluster the master. It tries again if the leader changes or the cluster falls behind.
func (m *migration) cutOver(ctx context.Context, s *survey, comparison *transfer.LiveComparison) error {
	if n, _ := countSentinels(ctx, m.old); n > 0 { // checkSentinels has warned if the command fails
		return fmt.Errorf("the old server is still monitored by %s. %s", plural(n, "Sentinel"), sentinelAdvice)
	}
	if err := m.checkStillMaster(ctx, s); err != nil {
		return err
	}
	err := m.prepareWayBack(ctx, s)
	if err == nil {
		err = m.retryCutOver(ctx, s, comparison)
	}
	if err != nil {
		m.abandonWayBack(s)
	}
	return err
}

// retryCutOver makes up to cutOverAttempts attempts.
func (m *migration) retryCutOver(ctx context.Context, s *survey, comparison *transfer.LiveComparison) error {
	for attempt := 1; ; attempt++ {
		again, err := m.tryCutOver(ctx, s, comparison)
		if !again || attempt == cutOverAttempts {
			return err
		}
		m.say("  trying again: %v", err)
	}
}

// tryCutOver makes one attempt. again reports whether another attempt may succeed.
func (m *migration) tryCutOver(ctx context.Context, s *survey, comparison *transfer.LiveComparison) (again bool, err error) {
	before, err := m.awaitLeaderOnline(ctx)
	if err != nil {
		return false, err
	}
	leader := before["raft_leader_addr"]
	if _, problem := m.probeWayBack(ctx, s, leader); problem != "" {
		err = errors.New(problem)
	} else {
		err = m.failOver(ctx, s, leader, comparison)
	}
	if err == nil || errors.Is(err, errDifferent) || errors.Is(err, errDiverged) || errors.Is(err, errRestartedAsMaster) {
		return false, err
	}
	after, stateErr := m.cluster.state(ctx)
	if stateErr != nil || after["migration_stage"] == stageNone {
		return false, err
	}
	return errors.Is(err, errBehind) || after["raft_term"] != before["raft_term"], err
}

// awaitLeaderOnline waits until the cluster has caught up, and the old server lists the leader as a replica. It returns the cluster's state.
func (m *migration) awaitLeaderOnline(ctx context.Context) (fields, error) {
	for giveUp := time.Now().Add(stallLimit); ; {
		if err := m.awaitCaughtUp(ctx); err != nil {
			return nil, err
		}
		state, err := m.cluster.state(ctx)
		if err != nil {
			return nil, err
		}
		old, err := readInfo(ctx, m.old, "replication")
		if err != nil || isOnline(old, state["raft_leader_addr"]) {
			return state, err
		}
		if time.Now().After(giveUp) {
			return nil, fmt.Errorf("the old server does not list the leader, %s, as a replica; see redraft status", state["raft_leader_addr"])
		}
		if err := sleep(ctx, retryPause); err != nil {
			return nil, err
		}
	}
}

// failOver carries out the steps at the top of this file. Once it has sent FAILOVER, signals no longer interrupt it.
func (m *migration) failOver(ctx context.Context, s *survey, leader string, comparison *transfer.LiveComparison) error {
	began := time.Now()
	defer m.unpause()
	if err := m.pause(ctx); err != nil {
		return fmt.Errorf("pausing the old server: %w", err)
	}
	if err := m.catchUpWithin(ctx, askTimeout); err != nil {
		return err
	}
	if err := m.compareChanging(ctx, comparison); err != nil {
		return err
	}
	old, err := readInfo(ctx, m.old)
	if err != nil {
		return err
	}
	if hasRestarted(s.oldInfo, old) {
		return errRestarted
	}
	if !isOnline(old, leader) { // the leader is reconnecting
		return errBehind
	}
	host, port, _ := net.SplitHostPort(leader)
	_, err = m.old.do(m.env.Context, "FAILOVER", "TO", host, port, "TIMEOUT", strconv.FormatInt(failoverTimeout.Milliseconds(), 10))
	refusal := replyText(err) // whatever the reply was, only the state of both sides tells the outcome
	err = m.awaitOutcome(old)
	switch {
	case errors.Is(err, errNotTakenOver) && refusal != "":
		return fmt.Errorf("%w: %s", err, refusal)
	case errors.Is(err, errNotTakenOver):
		return fmt.Errorf("%w. Its log has the reason; check that it can connect to %s", err, leader)
	case err != nil:
		return err
	}
	m.item("ok", "writes were paused for %v", time.Since(began).Round(time.Millisecond))
	if comparison != nil && comparison.Changing() > 0 {
		m.item("warning", "there was no time to compare %s that kept changing", plural(comparison.Changing(), "key"))
	}
	return nil
}

// pause makes the old server delay all writes for pauseLease.
func (m *migration) pause(ctx context.Context) error {
	_, err := m.old.do(ctx, "CLIENT", "PAUSE", strconv.FormatInt(pauseLease.Milliseconds(), 10), "WRITE")
	return err
}

func (m *migration) unpause() {
	if _, err := m.old.do(m.env.Context, "CLIENT", "UNPAUSE"); err != nil {
		m.item("warning", "the old server may delay writes for up to %v: %v", pauseLease, err)
	}
}

// awaitOutcome keeps the old server paused until exactly one side is the master. It returns nil if that is the cluster. before is the
// old server's INFO from when it got FAILOVER.
func (m *migration) awaitOutcome(before fields) error {
	ctx := m.env.Context
	began := time.Now()
	for delay := time.Millisecond; time.Since(began) < outcomeLimit; delay = min(2*delay, retryPause) {
		if err := sleep(ctx, delay); err != nil {
			return err
		}
		if err := m.pause(ctx); err != nil {
			continue
		}
		old, err := readInfo(ctx, m.old)
		switch {
		case err != nil: // ask again
		case isFailingOver(old) && time.Since(began) > failoverTimeout:
			_, _ = m.old.do(ctx, "FAILOVER", "ABORT") // the next round shows the result
		case isFailingOver(old): // keep waiting
		case m.isMember(masterOf(old)):
			return nil
		case masterOf(old) != "":
			return fmt.Errorf("someone has made the old server a replica of %s", masterOf(old))
		default:
			if err := m.resolveAbort(ctx, before, old); err != nil {
				return err
			}
		}
	}
	return errors.New("the outcome of the cut-over is unknown, because one side does not answer. Do not move your applications yet")
}

// resolveAbort handles an old server that is a master again after FAILOVER. before and old are its INFO from then and now.
// resolveAbort returns nil if the outcome is still open.
func (m *migration) resolveAbort(ctx context.Context, before, old fields) error {
	limited, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	state, err := m.cluster.state(limited)
	if err != nil {
		return nil
	}
	switch stage := state["migration_stage"]; {
	case stage == stageNone && hasRestarted(before, old):
		return errRestartedAsMaster
	case stage == stageNone && mayHaveWritten(before, old):
		return errDiverged
	case stage == stageNone:
		_ = m.attach(ctx, state["raft_leader_addr"]) // the next round shows the result
	case stage != stageStreaming, state["migration_replid"] == old["master_replid"]:
		return errNotTakenOver
	}
	return nil
}
