package server

import (
	"fmt"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/admin"
)

// configuredRenames checks the rename-command lines against the command table, and returns the renames that they define.
func configuredRenames(c *config.Config, table *command.Table) (*command.Renames, error) {
	renames, err := command.ParseRenames(c.Get(fsm.ParamRenames), table)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", fsm.ParamRenames, err)
	}
	for _, name := range renames.Commands() {
		if spec := table.Named(name); spec != nil && spec.Name == admin.RaftName {
			return nil, fmt.Errorf("%s: %s must keep its name, because nodes, probes and backups need it: "+
				"deny it with an ACL rule such as -%s", fsm.ParamRenames, name, spec.Name)
		}
	}
	return renames, nil
}
