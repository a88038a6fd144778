package node

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/config"
)

// This file keeps nodes that cannot start from becoming members. The leader rejects a node whose requirepass would make it exit. A node
// that exits for another reason undoes its join.

// passwordDigest returns the digest that a join request carries instead of a password.
func passwordDigest(password string) []byte {
	digest := sha256.Sum256([]byte("redraft join\x00" + password))
	return digest[:]
}

// joinSettings returns what a joining node sends to the leader: the digest of requirepass, or nil if the configuration does not set it.
func joinSettings(c *config.Config) []byte {
	if !c.Given(fsm.ParamRequirePass) {
		return nil
	}
	return passwordDigest(c.Get(fsm.ParamRequirePass))
}

// checkJoinSettings implements cluster.Options.CheckJoinSettings, with the rules of startGates.checkPassword. A leader that is not ready
// rejects no node, because its own requirepass may be about to become the cluster's password.
func (in *instance) checkJoinSettings(digest []byte) error {
	current, _ := in.machine.Setting(fsm.ParamRequirePass)
	if len(digest) == 0 || !in.ready.Load() || bytes.Equal(digest, passwordDigest(current)) {
		return nil
	}
	if current == "" && lacksPassword(in.machine) && contents(in.machine) == "" { // the cluster will adopt the joining node's password
		return nil
	}
	return passwordError(current)
}

// withdrawAfter undoes the join of a node whose startup failed with err, unless err is nil or has the method AtOnce, which marks errors
// that ask for a restart. It returns err.
func (in *instance) withdrawAfter(err error) error {
	var restart interface{ AtOnce() bool }
	if err != nil && !errors.As(err, &restart) {
		in.node.Withdraw(context.Background())
	}
	return err
}
