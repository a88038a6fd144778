package sentinel

import (
	"fmt"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
)

// library holds the name and version of the client library, as set by CLIENT SETINFO.
type library struct{ name, version string }

func clientCommands() []*command.Spec {
	return inGroup("connection", "2.4.0", []*command.Spec{{Name: "client", Summary: "A container for commands about this connection",
		Sub: append(handshakeCommands(), []*command.Spec{
			{Name: "getname", Summary: "Get the name of this connection", Since: "2.6.9", Handler: handler(clientGetname)},
			{Name: "id", Summary: "Get the ID of this connection", Since: "5.0.0", Handler: handler(clientID)},
			{Name: "info", Summary: "Describe this connection", Since: "6.2.0", Handler: handler(clientInfo)},
			{Name: "setinfo", Usage: "attr=<LIB-NAME libname | LIB-VER libver>", Summary: "Set the name or the version of the client's library",
				Since: "7.2.0", Handler: handler(clientSetinfo)},
			{Name: "setname", Usage: "connection-name", Summary: "Set the name of this connection", Since: "2.6.9",
				Handler: handler(clientSetname)},
			command.HelpSub("5.0.0", handler(helpCommand)),
		}...)}})
}

func clientGetname(c *client, _ [][]byte) {
	if c.name == "" {
		c.out.Null()
		return
	}
	c.out.Text(c.name)
}

func clientID(c *client, _ [][]byte) { c.out.Int(c.id) }

func clientInfo(c *client, _ [][]byte) { c.out.Verbatim("txt", c.describe(c.userName())+"\n") }

// describe returns the line of CLIENT INFO, without its line ending. It shows user as the name of the client's user.
func (c *client) describe(user string) string {
	return fmt.Sprintf("id=%d addr=%s laddr=%s name=%s db=0 sub=%d psub=%d user=%s resp=%d lib-name=%s lib-ver=%s",
		c.id, c.socket.RemoteAddr(), c.socket.LocalAddr(), c.name, len(c.subscriptions.channels), len(c.subscriptions.patterns),
		user, c.protocol(), c.library.name, c.library.version)
}

func clientSetinfo(c *client, args [][]byte) {
	switch {
	case command.IsWord(args[2], "LIB-NAME"):
		c.replyErrorOrOK(setName(&c.library.name, args[3]))
	case command.IsWord(args[2], "LIB-VER"):
		c.replyErrorOrOK(setName(&c.library.version, args[3]))
	default:
		c.out.Error("ERR Unrecognized option '" + string(args[2]) + "'")
	}
}

func clientSetname(c *client, args [][]byte) { c.replyErrorOrOK(setName(&c.name, args[2])) }

// setName stores name in field. It returns an error text instead if the name is too long, or would break the format of CLIENT INFO.
func setName(field *string, name []byte) string {
	switch {
	case len(name) > maxNameBytes:
		return errNameLength
	case slices.ContainsFunc(name, func(b byte) bool { return b < '!' || b > '~' }):
		return errClientName
	}
	*field = string(name)
	return ""
}

// replyErrorOrOK replies with the error errText, or with OK if errText is empty.
func (c *client) replyErrorOrOK(errText string) {
	if errText != "" {
		c.out.Error(errText)
		return
	}
	c.out.Status("OK")
}
