package sentinel

import (
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
)

// handshakeCommands returns the subcommands of CLIENT that libraries send on every connection, even to a Sentinel. They concern keys,
// eviction and redirections. The Sentinel port has none of these, so the commands only check their syntax.
func handshakeCommands() []*command.Spec {
	const onOff = "enabled=<ON | OFF>"
	return []*command.Spec{
		{Name: "capa", Usage: "capability [capability ...]", Summary: "Accepted: this port redirects no client", Since: "8.0.0",
			Handler: handler(func(c *client, _ [][]byte) { c.out.Status("OK") })},
		{Name: "no-evict", Usage: onOff, Summary: "Accepted: this port evicts no client", Since: "7.0.0", Handler: handler(clientSwitch)},
		{Name: "no-touch", Usage: onOff, Summary: "Accepted: this port has no keys", Since: "7.2.0", Handler: handler(clientSwitch)},
		{Name: "tracking", Usage: onOff + " [option [option ...]]", Summary: "Accepted: this port has no keys", Since: "6.0.0",
			Handler: handler(clientTracking)},
	}
}

func clientSwitch(c *client, args [][]byte) {
	if !command.IsWord(args[2], "ON") && !command.IsWord(args[2], "OFF") {
		c.out.Error(errSyntax)
		return
	}
	c.out.Status("OK")
}

func clientTracking(c *client, args [][]byte) {
	for i := 3; i < len(args); i++ {
		option := strings.ToUpper(string(args[i]))
		hasValue := i+1 < len(args)
		switch {
		case option == "BCAST", option == "OPTIN", option == "OPTOUT", option == "NOLOOP":
		case option == "PREFIX" && hasValue:
			i++
		case option == "REDIRECT" && hasValue:
			i++
			if _, err := strconv.ParseInt(string(args[i]), 10, 64); err != nil {
				c.out.Error(errNotInteger)
				return
			}
		default:
			c.out.Error(errSyntax)
			return
		}
	}
	clientSwitch(c, args)
}
