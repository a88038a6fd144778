package server

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/core"
)

var (
	errTwoKinds      = errors.New("there are both an aclfile and user lines in the configuration: define users in one of them")
	errDuplicateUser = errors.New("Duplicate user found. A user can only be defined once in config files")
)

// ConfiguredUsers returns the users with which a new cluster starts, from aclfile or from the user lines of the configuration;
// nil if there are neither. If the user lines do not define the default user, requirepass is its password.
func (s *Server) ConfiguredUsers() (*acl.Users, error) {
	path, lines := s.node.Config.Get("aclfile"), s.node.Config.Get("user")
	channels := s.node.Config.Get(fsm.ParamChannels) == "allchannels"
	switch {
	case path != "" && lines != "":
		return nil, errTwoKinds
	case path != "":
		return s.loadUsers(path, channels)
	case lines == "":
		return nil, nil
	}
	users := s.onlyDefaultUser()
	seen := map[string]bool{}
	for _, line := range strings.Split(lines, "\n") {
		words := strings.FieldsFunc(line, func(r rune) bool { return r < utf8.RuneSelf && unicode.IsSpace(r) }) // patterns may have the others
		if len(words) == 0 {
			continue
		}
		name := words[0]
		if seen[name] {
			return nil, fmt.Errorf("user %s: %w", name, errDuplicateUser)
		}
		seen[name] = true
		u, _, err := acl.NewUser(name, 0, channels).Set(words[1:], s.node.Commands.Specs, channels)
		if err != nil {
			return nil, fmt.Errorf("user %s: %w", name, err)
		}
		users = users.With(u)
	}
	return users, nil
}

// CheckUsers returns the error with which New refuses the aclfile or the user lines of a configuration, or nil.
func CheckUsers(c *config.Config) error {
	table, _, err := newCommandTable()
	if err == nil {
		_, err = (&Server{node: &core.Node{Config: c, Commands: table}}).ConfiguredUsers()
	}
	return err
}

// onlyDefaultUser returns the default user alone, with the configuration's requirepass as its password.
func (s *Server) onlyDefaultUser() *acl.Users {
	users := acl.New()
	return users.With(users.Named(acl.Default).WithPassword(s.node.Config.Get(fsm.ParamRequirePass)))
}

// UsersDiffer reports whether the users of the cluster differ from those that the configuration has for a new cluster. It returns
// false if the configuration has none.
func (s *Server) UsersDiffer() bool {
	users, err := s.ConfiguredUsers()
	return err == nil && users != nil && users.Text(s.node.Commands.Specs) != s.node.Machine.Access().Users.Text(s.node.Commands.Specs)
}

// loadUsers reads an ACL file. Its errors have the texts of ACL LOAD.
func (s *Server) loadUsers(path string, channels bool) (*acl.Users, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		var e *fs.PathError
		if errors.As(err, &e) {
			err = e.Err
		}
		why := err.Error()
		return nil, fmt.Errorf("Error loading ACLs, opening file '%s': %s", path, strings.ToUpper(why[:1])+why[1:])
	}
	return acl.Load(path, string(text), s.node.Commands.Specs, channels)
}
