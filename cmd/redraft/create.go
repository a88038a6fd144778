package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server"
	"github.com/redraftdb/redraft/server/config"
)

// firstItems returns the first items in the log of a new cluster. They set the feature level, the replicated parameters, and the
// users if aclfile or user lines define some.
func firstItems(c *config.Config, srv *server.Server) [][]byte {
	items := [][]byte{fsm.SetLevel(fsm.NewestLevel), fsm.SetParameters(c.InitialSettings()...)}
	if users, err := srv.ConfiguredUsers(); err == nil && users != nil { // an error would have ended the start
		items = append(items, fsm.ReplaceUsers(users))
	}
	return items
}

// contents says what the machine holds, as cluster.Options.Contents. Parameters and the default user do not count.
func contents(m *fsm.Machine) string { return strings.Join(contentsOf(m), ", ") }

// contentsOf is contents with a text for each kind of data. A data group counts even if it is empty: its keys are not in this machine.
func contentsOf(m *fsm.Machine) []string {
	keys := 0
	for _, db := range m.Stats().Databases {
		keys += int(db.Keys)
	}
	libraries, _ := m.FunctionCounts()
	var parts []string
	for _, p := range []struct {
		n    int
		what string
	}{{keys, "keys"}, {len(m.Access().Users.All()) - 1, "users"}, {libraries, "function libraries"},
		{len(m.ClusterMap().Groups) - 1, "data groups"}} {
		if p.n > 0 {
			parts = append(parts, fmt.Sprintf("%s (%d)", p.what, p.n))
		}
	}
	return parts
}

// joinInstead returns the function for server.Options.Join. It ends the node with end, so that it starts again with --join.
func joinInstead(m *fsm.Machine, end context.CancelCauseFunc) func(addr string) error {
	return func(addr string) error {
		if held := contents(m); held != "" {
			return errors.New("this one holds " + held)
		}
		end(&shutdownRequest{why: "a client sent REPLICAOF", now: true, join: addr})
		return nil
	}
}

// compareUsers warns if the users of the cluster differ from those in the configuration.
func compareUsers(srv *server.Server, log *slog.Logger) {
	if srv.UsersDiffer() {
		log.Warn("the users of the cluster differ from those in aclfile or in the configuration file, which have no effect; " +
			"ACL LOAD replaces the users of the cluster by those in aclfile")
	}
}

// comparePassword returns an error if requirepass in the file or the flags is not the password of the cluster. Somebody may rely on it.
func comparePassword(c *config.Config, m *fsm.Machine) error {
	const name = fsm.ParamRequirePass
	present, _ := m.Setting(name)
	if !c.Given(name) || c.Get(name) == present {
		return nil
	}
	return passwordError(present)
}

// passwordError returns the error for a node whose requirepass is not present, the password of the cluster.
func passwordError(present string) error {
	const name = fsm.ParamRequirePass
	if present == "" {
		return fmt.Errorf("%s is set, but the cluster has no such password: set it for all nodes with `CONFIG SET %s PASSWORD` at a node "+
			"that runs without this setting, and start this node again", name, name)
	}
	return fmt.Errorf("%s differs from the password of the cluster, which comes from the node that has created it, or from a later "+
		"change: give this node that password, and start it again. Afterwards CONFIG SET %s changes it for all nodes", name, name)
}

// compareParameters compares the other replicated parameters in the file and the flags with the values of the cluster, which are in
// force. It logs a warning for each difference.
func compareParameters(c *config.Config, m *fsm.Machine, log *slog.Logger) {
	for _, s := range m.Settings() {
		isPassword := s.Name == fsm.ParamRequirePass || s.Name == fsm.ParamSourcePassword // this node needs its own masterauth to join
		if !c.Given(s.Name) || c.Get(s.Name) == s.Value || isPassword {
			continue
		}
		log.Warn("a parameter has a different value in the cluster, which is in force; CONFIG SET "+s.Name+" changes it",
			"parameter", s.Name, "here", c.Get(s.Name), "cluster", s.Value)
	}
}
