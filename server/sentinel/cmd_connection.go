package sentinel

import (
	"bytes"
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
	"strconv"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/resp"
)

// defaultUser is the user that authenticates with Access.Password. No ACL rules apply to it.
const defaultUser = "default"

func connectionCommands() []*command.Spec {
	const quitFlags = command.Fast | command.NoAuth | command.AllowSubscriber
	return inGroup("connection", "1.0.0", []*command.Spec{
		{Name: "ping", Usage: "[message]", Summary: "Ping the server", Flags: command.Fast | command.AllowSubscriber,
			Handler: handler(pingCommand)},
		{Name: "auth", Usage: "[username] password", Summary: "Authenticate the connection", Flags: command.Fast | command.NoAuth,
			Handler: handler(authCommand)},
		{Name: "hello", Usage: "arguments=[protover [AUTH username password] [SETNAME clientname]]", Summary: "Choose the protocol",
			Since: "6.0.0", Flags: command.Fast | command.NoAuth, Handler: handler(helloCommand)},
		{Name: "quit", Usage: "[arg [arg ...]]", Summary: "Close the connection", Flags: quitFlags, Handler: handler(quitCommand)},
		{Name: "reset", Summary: "Reset the connection", Since: "6.2.0", Flags: quitFlags, Handler: handler(resetCommand)},
		{Name: "acl", Summary: "A container for commands about users", Since: "6.0.0", Sub: []*command.Spec{
			{Name: "whoami", Summary: "Return the user of this connection",
				Handler: handler(func(c *client, _ [][]byte) { c.out.Text(c.userName()) })},
			command.HelpSub("6.0.0", handler(helpCommand)),
		}},
	})
}

func pingCommand(c *client, args [][]byte) {
	switch {
	case len(args) > 2:
		c.out.Error(errArity("ping"))
	case c.inSubscriberMode():
		c.out.Array(2)
		c.out.Text("pong")
		c.out.Bulk(bytes.Join(args[1:], nil))
	case len(args) == 2:
		c.out.Bulk(args[1])
	default:
		c.out.Status("PONG")
	}
}

func authCommand(c *client, args [][]byte) {
	switch {
	case len(args) > 3:
		c.out.Error(errSyntax)
	case len(args) == 2 && c.access().Password == "":
		c.out.Error(errNoPassword)
	case len(args) == 2 && c.login(defaultUser, args[1]), len(args) == 3 && c.login(string(args[1]), args[2]):
		c.out.Status("OK")
	default:
		c.out.Error(errWrongPass)
	}
}

// login authenticates the client if the password is correct, and reports whether it is. The comparison takes constant time.
func (c *client) login(user string, password []byte) bool {
	if user != defaultUser {
		return c.loginNamed(user, password)
	}
	wanted := c.access().Password
	got := sha256.Sum256(password)
	want := sha256.Sum256([]byte(wanted))
	if wanted != "" && subtle.ConstantTimeCompare(got[:], want[:]) != 1 {
		return false
	}
	c.setAuthenticated(true)
	c.user = nil
	c.sentPassword = wanted != ""
	return true
}

// loginNamed is like login, but for a user other than the default one. Options.Login checks the password.
func (c *client) loginNamed(name string, password []byte) bool {
	if c.srv.options.Login == nil {
		return false
	}
	user := c.srv.options.Login(name, password, c.describe(resp.OneLine(fmt.Sprintf("%.128s", name))))
	if user == nil {
		return false
	}
	c.setAuthenticated(true)
	c.user = user
	c.sentPassword = true
	return true
}

func (c *client) userName() string {
	if c.user == nil {
		return defaultUser
	}
	return c.user.Name()
}

func helloCommand(c *client, args [][]byte) {
	protocol := c.protocol()
	if len(args) > 1 {
		var err error
		protocol, err = strconv.Atoi(string(args[1]))
		if err != nil {
			c.out.Error(errProtover)
			return
		}
	}
	if protocol != 2 && protocol != 3 {
		c.out.Error(errNoProto)
		return
	}
	if problem := c.applyHelloOptions(args[min(2, len(args)):]); problem != "" {
		c.out.Error(problem)
		return
	}
	c.out.SetProtocol(protocol)
	c.out.Map(6)
	c.out.Text("server")
	c.out.Text("redis")
	c.out.Text("version")
	c.out.Text(c.srv.redisVersion())
	c.out.Text("proto")
	c.out.Int(int64(protocol))
	c.out.Text("id")
	c.out.Int(c.id)
	c.out.Text("mode")
	c.out.Text("sentinel")
	c.out.Text("modules")
	c.out.Array(0)
}

// applyHelloOptions applies the AUTH and SETNAME options of HELLO. It returns an error text if they fail, or the client is not
// authenticated.
func (c *client) applyHelloOptions(options [][]byte) string {
	name := []byte(c.name)
	for len(options) > 0 {
		switch {
		case command.IsWord(options[0], "AUTH") && len(options) >= 3:
			if !c.login(string(options[1]), options[2]) {
				return errWrongPass
			}
			options = options[3:]
		case command.IsWord(options[0], "SETNAME") && len(options) >= 2:
			name, options = options[1], options[2:]
		default:
			return "ERR Syntax error in HELLO option '" + string(options[0]) + "'"
		}
	}
	if c.needsPassword() {
		return errHelloNoAuth
	}
	return setName(&c.name, name)
}

// protocol returns the version of RESP that the client uses.
func (c *client) protocol() int {
	if c.out.RESP3() {
		return 3
	}
	return 2
}

func quitCommand(c *client, _ [][]byte) {
	c.quit = true
	c.out.Status("OK")
}

func resetCommand(c *client, _ [][]byte) {
	c.unsubscribeAll()
	c.out.SetProtocol(2)
	c.name = ""
	c.user = nil
	c.sentPassword = false
	c.setAuthenticated(c.access().Password == "")
	c.out.Status("RESET")
}
