package config

import (
	"errors"
	"strings"

	"github.com/redraftdb/redraft/fsm/parameter"
)

func sentinelParameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: "sentinel-port", Kind: parameter.Int, Default: "0", Max: 65535, Flags: parameter.Immutable, Usage: "port",
			Help: "TCP port on which the node acts as a Redis Sentinel, usually 26379; 0 to disable"},
		{Name: "sentinel-master-name", Default: "mymaster", Flags: parameter.Immutable, Check: checkMasterName, Usage: "name",
			Help: "master name that Sentinel clients use to ask for the leader; must be the same on all nodes"},
		{Name: "sentinel-password", Flags: parameter.Sensitive, Usage: "password",
			Help: "password for sentinel-port; empty for none"},
	}
}

// checkMasterName rejects names that would break the formats of Sentinel's events and of its INFO.
func checkMasterName(name string) (string, error) {
	if name == "" || strings.ContainsFunc(name, func(r rune) bool { return r <= ' ' || r == 0x7f || r == ',' }) {
		return "", errors.New("the name must not be empty, and must not contain spaces, commas or control characters")
	}
	return name, nil
}
