package migrate

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
)

// This file handles a run that finds the old server to be a replica already, because an earlier run has begun or completed the cut-over.

// resumeCutOver finishes the earlier run's work. old is the old server's INFO. done is false if the checks must run: because the old server
// has turned out to be the master after all, or because it replicates a server that has nothing to do with the cluster.
func (m *migration) resumeCutOver(ctx context.Context, old fields) (done bool, err error) {
	prepared, accepted, err := m.checkReplicaLogin(ctx)
	if err != nil {
		return false, err
	}
	master := masterOf(old)
	switch {
	case !m.isMember(master) && accepted && old["master_link_status"] != "up":
		return true, m.reattach(ctx, master)
	case !m.isMember(master):
		return false, nil
	case m.DryRun:
		m.say("The cut-over has already begun: the old server's master is %s. Run the command without --dry-run to finish it.", master)
		return true, nil
	case isFailingOver(old):
		m.say("Waiting for the cut-over that an earlier run has begun")
		defer m.ignoreLostTerminal()()
		err := m.awaitOutcome(old)
		m.unpause()
		if errors.Is(err, errNotTakenOver) {
			return false, nil
		} else if err != nil {
			return false, err
		}
	case prepared && !accepted && old["master_link_status"] != "up":
		return false, fmt.Errorf("the old server is a replica of %s, but the cluster does not know its login, %s. If this is a new cluster, "+
			"send REPLICAOF NO ONE to the old server, and run the command again", master, replicaUser)
	}
	if err := m.checkNotMigrating(ctx); err != nil {
		return false, err
	}
	return true, m.finish(ctx)
}

// checkReplicaLogin reports whether a run has given the old server a login for replication, and whether this cluster accepts that login.
// Both are false if a side hides the answer.
func (m *migration) checkReplicaLogin(ctx context.Context) (prepared, accepted bool, err error) {
	config, err := readOldConfig(ctx, m.old)
	var users []user
	if config["masteruser"] == replicaUser {
		prepared = true
		users, err = readUsers(ctx, m.cluster)
	}
	if isReply(err) {
		return false, false, nil
	}
	u, _ := findUser(users, replicaUser)
	hash := fmt.Sprintf("#%x", sha256.Sum256([]byte(config["masterauth"])))
	return prepared, slices.Contains(u.hashes, hash), err
}

// reattach points the old server at the leader, because its master has been removed from the cluster, or has moved to another address.
// It asks first: a cluster that was restored from a backup knows the login too, but may have less data than the old server.
func (m *migration) reattach(ctx context.Context, master string) error {
	m.say("The cluster has taken over, but the old server replicates %s, which is no longer a node's address.", master)
	if m.DryRun {
		m.say("Run the command without --dry-run to attach it to the leader.")
		return nil
	}
	agreed, err := m.confirm(ctx, "Attach it to the leader, and replace its data with the cluster's?")
	if err != nil {
		return err
	}
	if !agreed {
		return errors.New("the old server is not getting the cluster's writes")
	}
	if err := m.checkNotMigrating(ctx); err != nil {
		return err
	}
	if err := m.attachToLeader(ctx); err != nil {
		return err
	}
	return m.finish(ctx)
}

// checkNotMigrating returns an error if the cluster, which the old server replicates, is itself a replica.
func (m *migration) checkNotMigrating(ctx context.Context) error {
	state, err := m.cluster.state(ctx)
	if err != nil || state["migration_stage"] == stageNone {
		return err
	}
	return fmt.Errorf("the old server is a replica of the cluster, which is itself migrating from %s. "+
		"Send REPLICAOF NO ONE to the side that should accept writes", state["migration_source"])
}
