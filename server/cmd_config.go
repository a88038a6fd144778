package server

import (
	"errors"
	"io/fs"
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/parameter"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/errs"
)

func configCommands() []*command.Spec {
	const flags = command.Admin | command.NoScript | command.Loading | command.Stale
	return []*command.Spec{{Name: "config", Summary: "A container for server configuration commands", Since: "2.0.0",
		Group: "server", Complexity: "Depends on subcommand.", Sub: []*command.Spec{
			{Name: "get", Usage: "parameter [parameter ...]", Summary: "Get the values of configuration parameters", Since: "2.0.0",
				Complexity: "O(N) when N is the number of configuration parameters provided", Flags: flags, Handler: handler(configGet)},
			{Name: "set", Usage: "parameter value [parameter value ...]", Summary: "Set configuration parameters to the given values", Since: "2.0.0",
				Complexity: "O(N) when N is the number of configuration parameters provided", Flags: flags,
				Tips: []string{"request_policy:all_nodes", "response_policy:all_succeeded"}, Handler: handler(configSet),
				Hooks:   hooks{secrets: configSecrets},
				Differs: "Replicated parameters are set on all nodes. Values that would have no effect are refused. docs/configuration.md lists the parameters."},
			{Name: "resetstat", Summary: "Reset the statistics that INFO shows", Since: "2.0.0", Complexity: "O(1)", Flags: flags,
				Handler: handler(configResetstat)},
			{Name: "rewrite", Summary: "Rewrite the configuration file", Since: "2.8.0", Complexity: "O(1)", Flags: flags,
				Handler: handler(configRewrite), Differs: "Replicated parameters are written with the values of the cluster."},
			command.HelpSub("5.0.0", handler(helpCommand)),
		}}}
}

// configSecrets returns the indexes of the values of sensitive parameters.
func configSecrets(s *Server, args [][]byte) (secrets []int) {
	for i := 2; i+1 < len(args); i += 2 {
		if p, ok := s.node.Config.Lookup(string(args[i])); ok && p.Is(parameter.Sensitive) {
			secrets = append(secrets, i+1)
		}
	}
	return secrets
}

func configGet(s *session, args [][]byte, out reply.Sink) {
	s.awaitState()
	pairs := s.srv.node.Config.Match(args[2:])
	out.Map(len(pairs) / 2)
	for _, text := range pairs {
		out.Text(text)
	}
}

func configResetstat(s *session, _ [][]byte, out reply.Sink) {
	machine, _ := s.srv.groups.MachineStats()
	s.srv.node.Stats.Reset(s.srv.node.Commands.All, machine)
	s.srv.feed.ResetCounters()
	s.srv.resetReplicationBytes()
	out.Status("OK")
}

// configSet changes all of the parameters or none: first those of this node, then the replicated ones with one entry.
func configSet(s *session, args [][]byte, out reply.Sink) {
	srv := s.srv
	srv.node.Settings.Changing.Lock()
	defer srv.node.Settings.Changing.Unlock()
	changes, err := srv.node.Config.Changes(args[2:])
	if err != nil {
		out.Error("ERR " + err.Error())
		return
	}
	text := ""
	if err := srv.node.Config.Apply(changes); err != nil {
		text = "ERR " + err.Error()
	} else if settings := replicatedSettings(changes); len(settings) > 0 {
		text = s.setReplicated(settings...)
	}
	if text != "" {
		if err := srv.node.Config.Revert(changes); err != nil {
			srv.node.Log.Error("parameters could not be changed back", "error", err)
		}
		out.Error(text)
		return
	}
	srv.updateLimits()
	srv.configureFeed()
	out.Status("OK")
}

// replicatedSettings returns the changes of replicated parameters.
func replicatedSettings(changes []config.Change) []fsm.Setting {
	var settings []fsm.Setting
	for _, c := range changes {
		if c.Replicated {
			settings = append(settings, fsm.Setting{Name: c.Parameter.Name, Value: c.Value})
		}
	}
	return settings
}

// SetReplicated sets replicated parameters for the whole cluster, and reports whether that has succeeded. This node may not have applied
// the change yet. It must be called after Attach.
func (s *Server) SetReplicated(settings ...fsm.Setting) bool {
	return s.groups.Root.TryItem(fsm.SetParameters(settings...))
}

// setReplicated sets replicated parameters with one entry. It returns the error for the client, or "".
func (s *session) setReplicated(settings ...fsm.Setting) string {
	answer, text := s.proposeItem(fsm.SetParameters(settings...))
	if text == "" && len(answer) > 3 && answer[0] == '-' {
		text = string(answer[1 : len(answer)-2])
	}
	return text
}

func configRewrite(s *session, _ [][]byte, out reply.Sink) {
	srv := s.srv
	if srv.options.ConfigFile == "" {
		out.Error(errs.NoConfig)
		return
	}
	s.awaitState()
	srv.node.Settings.Changing.Lock()
	defer srv.node.Settings.Changing.Unlock()
	if err := srv.node.Config.Rewrite(srv.options.ConfigFile); err != nil {
		srv.node.Log.Warn("the configuration file could not be rewritten", "error", err)
		out.Error("ERR Rewriting config file: " + systemError(err))
		return
	}
	srv.node.Log.Info("the configuration file was rewritten", "file", srv.options.ConfigFile)
	out.Status("OK")
}

// systemError returns the text of an error as redis-server prints it: without the path, and with a capital letter.
func systemError(err error) string {
	var path *fs.PathError
	text := err.Error()
	if errors.As(err, &path) {
		text = path.Err.Error()
	}
	return strings.ToUpper(text[:1]) + text[1:]
}
