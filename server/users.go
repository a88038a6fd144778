package server

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/admin"
	"github.com/redraftdb/redraft/server/internal/core"
)

var (
	errFileAndUserLines = errors.New("there are both an aclfile and user lines in the configuration: define users in one of them")
	errDuplicateUser    = errors.New("Duplicate user found. A user can only be defined once in config files")
)

// ConfiguredUsers returns the users with which a new cluster starts, from aclfile or from the user lines of the configuration; nil if there
// is neither. If the user lines do not define the default user, requirepass is its password.
func (s *Server) ConfiguredUsers() (*acl.Users, error) {
	return configuredUsers(s.node.Config, s.node.Commands.Specs)
}

func configuredUsers(c *config.Config, table *command.Table) (*acl.Users, error) {
	path, lines := c.Get("aclfile"), c.Get("user")
	allChannels := c.Get(fsm.ParamChannels) == "allchannels"
	switch {
	case path != "" && lines != "":
		return nil, errFileAndUserLines
	case path != "":
		return admin.LoadUsers(path, table, allChannels)
	case lines == "":
		return nil, nil
	}
	users := onlyDefaultUser(c)
	seen := map[string]bool{}
	for line := range strings.SplitSeq(lines, "\n") {
		// Split only at ASCII white space, because ACL patterns may contain other kinds of white space.
		words := strings.FieldsFunc(line, func(r rune) bool { return r < utf8.RuneSelf && unicode.IsSpace(r) })
		if len(words) == 0 {
			continue
		}
		name := words[0]
		if seen[name] {
			return nil, fmt.Errorf("user %s: %w", name, errDuplicateUser)
		}
		seen[name] = true
		u, _, err := acl.NewUser(name, 0, allChannels).Set(words[1:], table, allChannels)
		if err != nil {
			return nil, fmt.Errorf("user %s: %w", name, err)
		}
		users = users.With(u)
	}
	return users, nil
}

// CheckUsers checks the aclfile, the user lines and the rename-command lines of a configuration. It returns the error that New would
// return for them, or nil.
func CheckUsers(c *config.Config) error {
	table, _, err := new(families).table()
	if err == nil {
		_, err = configuredUsers(c, table.Specs)
	}
	if err == nil {
		_, err = configuredRenames(c, table.Specs)
	}
	return err
}

// onlyDefaultUser returns the default user alone, with the configuration's requirepass as its password.
func onlyDefaultUser(c *config.Config) *acl.Users {
	users := acl.New()
	return users.With(users.Named(acl.Default).WithPassword(c.Get(fsm.ParamRequirePass)))
}

// UsersDiffer reports whether the users of the cluster differ from those that the configuration defines for a new cluster. It returns false
// if the configuration defines no users.
func (s *Server) UsersDiffer() bool {
	users, err := s.ConfiguredUsers()
	return err == nil && users != nil && comparableText(s.node, users) != comparableText(s.node, s.node.Machine.Access().Users)
}

// comparableText returns users as text for comparison. It leaves out the sanitize-payload flag, which ACL SAVE adds to every user with
// redis-version 8.6.
func comparableText(node *core.Node, users *acl.Users) string {
	level, _ := node.Machine.FeatureLevels()
	return strings.ReplaceAll(acl.Notation{Table: node.Commands.Specs, Level: level}.Text(users), " sanitize-payload ", " ")
}

// ReconcileLogins returns an error if an operator has removed a login or a right from the configuration, and the cluster still grants it. It
// is called once, when the node has caught up, and before Ready.
func ReconcileLogins(s *Server) error {
	configured, err := s.ConfiguredUsers()
	if err != nil { // New has read the file, so it has changed since. The next start reports that
		return nil
	}
	return s.node.Logins.Reconcile(configured, s.node.Machine.Access().Users, s.node.Commands.Specs)
}

// configRewritten is called after CONFIG REWRITE, which has saved the cluster's values of the parameters on which the configured users depend.
func (s *Server) configRewritten() {
	c := s.node.Config
	rewritten := c.Clone()
	earlier, err := s.ConfiguredUsers()
	for _, name := range []string{fsm.ParamRequirePass, fsm.ParamChannels} {
		p, _ := c.Lookup(name)
		err = errors.Join(err, rewritten.Set(name, c.Current(p)))
	}
	later, laterErr := configuredUsers(rewritten, s.node.Commands.Specs)
	if err == nil && laterErr == nil {
		s.node.Logins.Excuse(earlier, later)
	}
}

// usersChanged is called under the lock of group 0's machine when its users have changed.
func (s *Server) usersChanged(earlier, current *fsm.Access) {
	s.node.KnownUsers.Changed(current.Users)
	was, now := earlier.Users.Named(acl.Default), current.Users.Named(acl.Default)
	if notify := s.options.PasswordChanged; notify != nil && s.node.Ready.Load() && !slices.Equal(was.Passwords(), now.Passwords()) {
		s.node.Go(notify)
	}
	if s.node.NewestUsers() == current { // otherwise the node is replaying changes that its clients have already been checked against
		s.sessions.AccessChanged(earlier, current)
	}
}

// ListUsers returns the users in the node's machine, as ACL LIST shows them.
func ListUsers(s *Server) (lines []string) {
	for _, u := range s.node.Machine.Access().Users.All() {
		lines = append(lines, s.families.acl.Line(u))
	}
	return lines
}

// CommandTable returns the commands that ACL rules can name.
func CommandTable(s *Server) *command.Table { return s.node.Commands.Specs }

// HasNoPassword reports whether an ACL user exists, and accepts every password.
func (s *Server) HasNoPassword(user string) bool {
	u := s.node.Access().Users.Named(user)
	return u != nil && u.NoPass()
}

// loadConfiguredAccess sets the node's Start.ConfiguredAccess and Start.ConfiguredRenames from the configuration.
func (s *Server) loadConfiguredAccess() error {
	users, err := s.ConfiguredUsers()
	if users == nil {
		users = onlyDefaultUser(s.node.Config)
	}
	s.node.Start.ConfiguredAccess = &fsm.Access{Users: users}
	if err == nil {
		s.node.Start.ConfiguredRenames, err = configuredRenames(s.node.Config, s.node.Commands.Specs)
	}
	return err
}
