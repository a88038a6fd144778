package admin

import (
	"errors"
	"io/fs"
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/parameter"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/session"
)

// Config implements CONFIG.
type Config struct {
	Node       *core.Node
	ConfigFile string // the path that REWRITE writes; empty if there is none
	Changed    func() // is called after each successful SET
	Rewritten  func() // is called after each successful REWRITE
	ResetStats func() // does the work of RESETSTAT
}

// Commands declares CONFIG.
func (cf *Config) Commands() []*command.Spec {
	const flags = command.Admin | command.NoScript | command.Loading | command.Stale
	return []*command.Spec{{Name: "config", Summary: "A container for server configuration commands", Since: "2.0.0",
		Group: "server", Complexity: "Depends on subcommand.", Sub: []*command.Spec{
			{Name: "get", Usage: "parameter [parameter ...]", Summary: "Get the values of configuration parameters", Since: "2.0.0",
				Complexity: "O(N) when N is the number of configuration parameters provided", Flags: flags,
				Handler: session.Handler(cf.configGet)},
			{Name: "set", Usage: "parameter value [parameter value ...]", Summary: "Set configuration parameters to the given values",
				Since: "2.0.0", Complexity: "O(N) when N is the number of configuration parameters provided", Flags: flags,
				Tips: []string{"request_policy:all_nodes", "response_policy:all_succeeded"}, Handler: session.Handler(cf.configSet),
				Hooks: session.Hooks{Secrets: cf.configSecrets, Affects: cf.affectedBySet, ChangesUsers: cf.usersAfterSet},
				Differs: "Replicated parameters are set on all nodes. Values that would have no effect are rejected. " +
					"docs/configuration.md lists the parameters."},
			{Name: "resetstat", Summary: "Reset the statistics that INFO shows", Since: "2.0.0", Complexity: "O(1)", Flags: flags,
				Handler: session.Handler(cf.configResetstat)},
			{Name: "rewrite", Summary: "Rewrite the configuration file", Since: "2.8.0", Complexity: "O(1)", Flags: flags,
				Handler: session.Handler(cf.configRewrite), Differs: "Replicated parameters are written with the cluster's values."},
			command.HelpSub("5.0.0", session.Handler(session.Help)),
		}}}
}

// configSecrets returns the indexes of the values of sensitive parameters.
func (cf *Config) configSecrets(args [][]byte) (secrets []int) {
	hidesUser := cf.Node.Machine.Dialect().Server.HidesSourceUser
	for i := 2; i+1 < len(args); i += 2 {
		p, ok := cf.Node.Config.Lookup(string(args[i]))
		if !ok {
			continue
		}
		isHiddenUser := hidesUser && p.Name == fsm.ParamSourceUser
		if p.Is(parameter.Sensitive) || isHiddenUser {
			secrets = append(secrets, i+1)
		}
	}
	return secrets
}

func (cf *Config) configGet(caller session.Caller, args [][]byte, out reply.Sink) {
	caller.AwaitState()
	pairs := cf.Node.Config.Match(args[2:])
	out.Map(len(pairs) / 2)
	for _, text := range pairs {
		out.Text(text)
	}
}

func (cf *Config) configResetstat(_ session.Caller, _ [][]byte, out reply.Sink) {
	cf.ResetStats()
	out.Status("OK")
}

// configSet changes either all of the parameters or none. It first sets those that are local to this node, and then sets the replicated
// parameters with a single log entry.
func (cf *Config) configSet(caller session.Caller, args [][]byte, out reply.Sink) {
	cf.Node.Settings.Changing.Lock()
	defer cf.Node.Settings.Changing.Unlock()
	changes, err := cf.Node.Config.Changes(args[2:])
	if err != nil {
		out.Error("ERR " + err.Error())
		return
	}
	problem := ""
	if err := cf.Node.Config.Apply(changes); err != nil {
		problem = "ERR " + err.Error()
	} else if settings := replicatedSettings(changes); len(settings) > 0 {
		problem = caller.SetReplicated(settings...)
		if err := cf.Node.Config.CheckLevel(changes); err != nil && strings.HasPrefix(problem, "ERR CONFIG SET failed") {
			problem = "ERR " + err.Error()
		}
	}
	if problem != "" {
		if err := cf.Node.Config.Revert(changes); err != nil {
			cf.Node.Log.Error("parameters could not be changed back", "error", err)
		}
		out.Error(problem)
		return
	}
	cf.Changed()
	out.Status("OK")
}

// replicatedSettings returns the changes to replicated parameters. It leaves out immutable parameters: their values were only checked
// against this node's, which may be stale, so proposing them could change the cluster's values.
func replicatedSettings(changes []config.Change) []fsm.Setting {
	var settings []fsm.Setting
	for _, c := range changes {
		if c.Replicated && !c.Parameter.Is(parameter.Immutable) {
			settings = append(settings, fsm.Setting{Name: c.Parameter.Name, Value: c.Value})
		}
	}
	return settings
}

func (cf *Config) configRewrite(caller session.Caller, _ [][]byte, out reply.Sink) {
	if cf.ConfigFile == "" {
		out.Error(errs.NoConfig)
		return
	}
	caller.AwaitState()
	cf.Node.Settings.Changing.Lock()
	defer cf.Node.Settings.Changing.Unlock()
	if err := cf.Node.Config.Rewrite(cf.ConfigFile); err != nil {
		cf.Node.Log.Warn("the configuration file could not be rewritten", "error", err)
		out.Error("ERR Rewriting config file: " + systemError(err))
		return
	}
	cf.Rewritten()
	cf.Node.Log.Info("the configuration file was rewritten", "file", cf.ConfigFile)
	out.Status("OK")
}

// systemError returns the text of an error as redis-server prints it: without the path, and with a capital letter.
func systemError(err error) string {
	text := err.Error()
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		text = path.Err.Error()
	}
	return strings.ToUpper(text[:1]) + text[1:]
}
