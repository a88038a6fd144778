package admin

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/commandinfo"
)

// style returns how COMMAND describes commands with the current redis-version.
func (ct *Catalog) style() commandinfo.Style {
	if !ct.Node.Machine.Dialect().Server.LaterCatalog {
		return commandinfo.Style{}
	}
	return commandinfo.Style{DisplayText: true, Words: laterWords}
}

// laterWords returns the flags and the tips that a command has in Redis 8.6. The command's spec has those of Redis 7.0.
func laterWords(spec *command.Spec) (flags, tips []string) {
	const allNodes, varies, special = "request_policy:all_nodes", "nondeterministic_output", "response_policy:special"
	flags, tips = spec.FlagWords(), spec.Tips
	if spec.Is(command.Blocking) {
		flags = slices.DeleteFunc(slices.Clone(flags), func(word string) bool { return word == "noscript" })
	}
	switch spec.FullName() {
	case "wait", "waitaof":
		flags = []string{"blocking"}
	case "acl|deluser", "acl|save", "acl|setuser", "client|setname", "client|setinfo", "config|resetstat", "config|rewrite":
		tips = []string{allNodes, "response_policy:all_succeeded"}
	case "latency|reset":
		tips = []string{allNodes, "response_policy:agg_sum"}
	case "subscribe", "psubscribe", "ssubscribe":
		flags = append([]string{"denyoom"}, flags...)
	case "msetnx":
		tips = nil
	case "randomkey":
		tips = []string{"request_policy:all_shards", special, varies}
	case "scan":
		tips = []string{varies, "request_policy:special", special}
	}
	return flags, tips
}
