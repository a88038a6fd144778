// Package users has the items that change ACL users.
//
// ACL SETUSER, DELUSER and LOAD are proposed as these items, so that all nodes have the same users. An item contains a user's rules as
// words (package acl), with hashes instead of passwords. The users themselves are part of the core's state.
package users

import (
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/settings"
	"github.com/redraftdb/redraft/fsm/parameter"
)

// ParamChannels is the parameter that says which channels a new user may use.
const ParamChannels = "acl-pubsub-default"

// Component declares the component.
func Component() machine.Component {
	return machine.Component{Name: "users", Commands: userCommands, Parameters: parameters}
}

func parameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: ParamChannels, Kind: parameter.Enum, Default: "resetchannels", Values: []string{"allchannels", "resetchannels"},
			Help: "whether a new user may use all channels or none of them"},
	}
}

// AllChannels reports whether new users may use all channels.
func AllChannels(values *settings.Values) bool { return values.Text(ParamChannels) == "allchannels" }
