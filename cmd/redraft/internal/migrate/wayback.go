package migrate

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"time"

	"github.com/redraftdb/redraft/server/migrator"
)

// This file makes the old server a complete and lasting replica of the cluster, so that the user can go back to it.

// replicaUser is the user as which the old server logs in to the cluster. It can only replicate, so the old server never learns a password
// that administers the cluster.
const replicaUser = "redraft-migrate"

// reattachAfter is how long the old server may fail to reach its node before it is pointed at the leader.
const reattachAfter = 3 * time.Second

// finishGrace is how long finish continues after a signal.
const finishGrace = 3 * time.Second

func (r release) formats() migrator.Formats { return migrator.FormatsOf(r.product, r.version) }

// needsFormats reports whether the cluster's formats for replicas differ from those that suit the old server.
func (s *survey) needsFormats() bool {
	return s.release.formats() != migrator.Formats{RDBVersion: s.config["rdb-version"], ReplRedisVersion: s.config["repl-redis-version"]}
}

// replicaParameters returns the parameters that the old server needs as a replica.
func (s *survey) replicaParameters(password string) fields {
	f := fields{"masteruser": replicaUser, "masterauth": password, "replica-read-only": "yes"}
	if _, hasTLS := s.oldConfig["tls-replication"]; hasTLS {
		f["tls-replication"] = s.config["tls-replication"]
	}
	return f
}

// prepareWayBack configures both sides for the time after the cut-over.
func (m *migration) prepareWayBack(ctx context.Context, s *survey) error {
	if f := s.release.formats(); s.needsFormats() {
		if err := m.cluster.set(ctx, "rdb-version", f.RDBVersion, "repl-redis-version", f.ReplRedisVersion); err != nil {
			return err
		}
	}
	if !s.configurable {
		return nil
	}
	password := rand.Text()
	if _, err := m.cluster.do(ctx, "ACL", "SETUSER", replicaUser, "reset", "on", ">"+password, "+psync", "+replconf", "+ping"); err != nil {
		return fmt.Errorf("creating the user %s: %w", replicaUser, err)
	}
	for name, value := range s.replicaParameters(password) {
		if _, err := m.old.do(ctx, "CONFIG", "SET", name, value); err != nil {
			return fmt.Errorf("setting %s on the old server: %w", name, err)
		}
	}
	return nil
}

// abandonWayBack undoes prepareWayBack after a failed cut-over, unless the old server replicates the cluster. The old server needs its
// earlier login if one of its own replicas is promoted later.
func (m *migration) abandonWayBack(s *survey) {
	ctx := m.env.Context
	old, err := readInfo(ctx, m.old, "replication")
	if err != nil || !s.configurable || m.isMember(masterOf(old)) || isFailingOver(old) {
		return
	}
	for name := range s.replicaParameters("") {
		if _, err := m.old.do(ctx, "CONFIG", "SET", name, s.oldConfig[name]); err != nil {
			m.item("warning", "%s on the old server could not be restored: %v", name, err)
		}
	}
	limited, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	// If the cluster has taken over, the user stays and tells later runs so. Nobody knows its password.
	state, err := m.cluster.state(limited)
	if err == nil && state["migration_stage"] != stageNone {
		_, _ = m.cluster.do(limited, "ACL", "DELUSER", replicaUser)
	}
}

// attach makes the old server a replica of the node at addr.
func (m *migration) attach(ctx context.Context, addr string) error {
	host, port, err := net.SplitHostPort(addr)
	if err == nil {
		_, err = m.old.do(ctx, "REPLICAOF", host, port)
	}
	return err
}

// finish cleans up after the cut-over, and waits until the old server has the cluster's data. After a signal it continues for
// finishGrace, so that the old server still saves its role, and the cluster forgets the old server's password.
func (m *migration) finish(interruptible context.Context) error {
	ctx, cancel := context.WithCancelCause(m.env.Context)
	defer cancel(nil)
	stop := context.AfterFunc(interruptible, func() {
		_ = sleep(ctx, finishGrace) // fails if finish has returned
		cancel(context.Cause(interruptible))
	})
	defer stop()
	m.heading("The cluster has taken over. Point your applications at it now.")
	old, err := m.awaitReplica(ctx)
	if err != nil {
		return fmt.Errorf("the cluster has taken over, but the old server is not its replica yet: %w. Run the same command again to finish", err)
	}
	m.item("ok", "the old server is a replica of %s, so you can go back to it", masterOf(old))
	if old["slave_read_only"] == "0" {
		m.item("warning", "the old server has replica-read-only no, so it accepts writes that never reach the cluster")
	}
	return nil
}

// awaitReplica returns the old server's INFO once it has loaded the cluster's snapshot, and has saved its role if it can.
func (m *migration) awaitReplica(ctx context.Context) (fields, error) {
	if err := m.cluster.forgetSource(ctx); err != nil {
		return nil, err
	}
	saved := "" // the master that the old server's file names
	active, reported := time.Now(), time.Now()
	for {
		old, err := readInfo(ctx, m.old)
		if err != nil {
			return nil, err
		}
		master := masterOf(old)
		canSave := old["loading"] != "1" || releaseOf(old).atLeast(7, 0)
		if master != saved && m.isMember(master) && canSave {
			m.saveRole(ctx, old)
			saved = master
		}
		switch {
		case !m.isMember(master):
			return nil, fmt.Errorf("%s has changed its role; check whether it has restarted, or Sentinel monitors it", m.old.addr)
		case old["master_link_status"] == "up" && saved != "":
			return old, nil
		case old["master_sync_in_progress"] == "1":
			active = time.Now()
		case time.Since(active) > stallLimit:
			return nil, fmt.Errorf("it cannot replicate %s, and its log has the reason", master)
		case time.Since(active) > reattachAfter:
			if err := m.attachToLeader(ctx); err != nil {
				return nil, err
			}
		}
		if time.Since(reported) >= reportEvery {
			reported = time.Now()
			m.item("", "the old server is reloading its data from the cluster")
		}
		if err := sleep(ctx, retryPause); err != nil {
			return nil, err
		}
	}
}

// attachToLeader points the old server at the leader. That has no effect if the leader is its master already.
func (m *migration) attachToLeader(ctx context.Context) error {
	state, err := m.cluster.state(ctx)
	if err != nil || state["raft_leader_addr"] == "" {
		return err
	}
	return m.attach(ctx, state["raft_leader_addr"])
}

// saveRole writes the old server's configuration file, or warns that it cannot. old is its INFO.
func (m *migration) saveRole(ctx context.Context, old fields) {
	reason := "it has no configuration file"
	if old["config_file"] != "" {
		_, err := m.old.do(ctx, "CONFIG", "REWRITE")
		if err == nil {
			return
		}
		reason = err.Error()
	}
	m.item("warning", "the old server could not save its role (%s). If it restarts, it becomes a master again, and accepts writes "+
		"that never reach the cluster", reason)
}
