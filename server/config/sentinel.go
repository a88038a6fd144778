package config

import (
	"errors"
	"strings"

	"github.com/redraftdb/redraft/fsm/parameter"
)

func sentinelParameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: "sentinel-port", Kind: parameter.Int, Default: "0", Max: 65535, Flags: parameter.Immutable, Usage: "port",
			Help: "TCP port at which the node answers like a Redis Sentinel, usually 26379; 0 for none"},
		{Name: "sentinel-master-name", Default: "mymaster", Flags: parameter.Immutable, Check: checkMasterName, Usage: "name",
			Help: "name under which Sentinel clients ask for the leader; the same on all nodes"},
		{Name: "sentinel-password", Flags: parameter.Sensitive, Usage: "password",
			Help: "password for sentinel-port; empty for none"},
	}
}

// checkMasterName refuses names that would break the formats of Sentinel's events and of its INFO.
func checkMasterName(name string) (string, error) {
	if name == "" || strings.ContainsFunc(name, func(r rune) bool { return r <= ' ' || r == 0x7f || r == ',' }) {
		return "", errors.New("the name must not be empty, and must not contain spaces, commas or control characters")
	}
	return name, nil
}
