package session

import (
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/stats"
)

// AuthCommands declares AUTH and HELLO.
func AuthCommands() []*command.Spec {
	const flags = command.NoScript | command.Loading | command.Stale | command.Fast | command.NoAuth | command.AllowBusy
	return []*command.Spec{
		{Name: "auth", Usage: "[username] password", Summary: "Authenticate to the server", Since: "1.0.0", Group: "connection",
			Complexity: "O(N) where N is the number of passwords defined for the user", Flags: flags, Handler: handler(authCommand),
			Hooks: Hooks{Secrets: SecretsFrom(1), logsIn: authLogin}},
		{Name: "hello", Usage: "arguments=[protover [AUTH username password] [SETNAME clientname]]",
			Summary: "Handshake with Redis", Since: "6.0.0", Group: "connection", Complexity: "O(1)", Flags: flags,
			Handler: handler(helloCommand),
			Hooks: Hooks{Secrets: func(args [][]byte) []int { return AppendSecretsAfter(nil, args, "AUTH", 2) }, logsIn: helloLogin,
				protocol: helloProtocol}},
	}
}

// authLogin parses the arguments of AUTH.
func authLogin(args [][]byte) (user, password []byte, ok bool) {
	if len(args) == 2 {
		return []byte(acl.Default), args[1], true
	}
	return args[1], args[2], len(args) == 3
}

func helloLogin(args [][]byte) (user, password []byte, ok bool) {
	g, problem := parseHello(args, 0)
	return g.user, g.password, problem == "" && g.user != nil
}

func helloProtocol(args [][]byte, current int) int {
	g, problem := parseHello(args, current)
	if problem != "" {
		return current
	}
	return g.protocol
}

func authCommand(s *session, args [][]byte, out reply.Sink) {
	user, password, ok := authLogin(args)
	if !ok {
		out.Error(errs.Syntax)
		return
	}
	problem := s.auth.awaitPassword(user, password)
	switch {
	case problem != "":
		out.Error(problem)
	case len(args) == 2 && s.node.Access().Users.Named(acl.Default).NoPass():
		out.Error(errs.NoPassword)
	case !s.login(user, password, args[0]):
		out.Error(errs.WrongPass)
	default:
		out.Status("OK")
	}
}

// greeting holds the arguments of HELLO.
type greeting struct {
	protocol       int
	user, password []byte // user is nil if there is no AUTH
	name           []byte // nil if there is no SETNAME
}

// parseHello parses the arguments of HELLO. It returns an error text if they are invalid.
func parseHello(args [][]byte, protocol int) (greeting, string) {
	g := greeting{protocol: protocol}
	if len(args) < 2 {
		return g, ""
	}
	n, err := strconv.ParseInt(string(args[1]), 10, 64)
	if err != nil {
		return g, errs.Protover
	}
	if n != 2 && n != 3 {
		return g, errs.NoProto
	}
	g.protocol = int(n)
	for i := 2; i < len(args); i++ {
		remaining := len(args) - 1 - i
		option := strings.ToLower(string(args[i]))
		switch {
		case option == "auth" && remaining >= 2:
			g.user, g.password = args[i+1], args[i+2]
			i += 2
		case option == "setname" && remaining >= 1:
			g.name = args[i+1]
			if !validName(g.name) {
				return g, errs.ClientName
			}
			i++
		default:
			return g, "ERR Syntax error in HELLO option '" + string(args[i]) + "'"
		}
	}
	return g, ""
}

func helloCommand(s *session, args [][]byte, out reply.Sink) {
	g, problem := parseHello(args, s.out.Protocol())
	if problem != "" {
		out.Error(problem)
		return
	}
	if g.user == nil {
		s.waiter.awaitState()
	} else if problem := s.auth.awaitPassword(g.user, g.password); problem != "" {
		out.Error(problem)
		return
	}
	if g.user != nil && !s.login(g.user, g.password, args[0]) {
		out.Error(errs.WrongPass)
		return
	}
	if !s.auth.isAuthenticated() {
		out.Error(errs.HelloNoAuth)
		return
	}
	if g.name != nil {
		s.status.show(func(p *profile) { p.name = string(g.name) })
	}
	s.setProtocol(g.protocol)
	s.status.show(func(p *profile) { p.resp = g.protocol })
	s.greet(out)
}

// greet writes the reply to HELLO.
func (s *session) greet(out reply.Sink) {
	role := "replica"
	if clustered := s.client.Options.Clustered; s.host.leaders.IsMaster(clustered) || s.host.leaders.AlwaysSaysMaster(clustered) {
		role = "master"
	}
	zone := s.node.Config.Get("availability-zone")
	if zone == "" {
		out.Map(7)
	} else {
		out.Map(8)
	}
	out.Text("server")
	out.Text("redis")
	out.Text("version")
	out.Text(s.node.Machine.Dialect().Release)
	out.Text("proto")
	out.Int(int64(s.out.Protocol()))
	out.Text("id")
	out.Int(int64(s.id))
	out.Text("mode")
	out.Text(Caller{s}.Mode())
	out.Text("role")
	out.Text(role)
	out.Text("modules")
	out.Array(0)
	if zone != "" {
		out.Text("availability_zone")
		out.Text(zone)
	}
}

// validName reports whether a name has only characters that cannot break the format of CLIENT LIST.
func validName(name []byte) bool {
	for _, c := range name {
		if c < '!' || c > '~' {
			return false
		}
	}
	return true
}

// login authenticates the session, or adds the failure to ACL LOG. It reports whether it succeeded. commandName is the name of the command
// that carried the password.
func (s *session) login(user, password, commandName []byte) bool {
	ok := s.auth.login(user, password)
	if !ok {
		s.denied(stats.Denial{Reason: "auth", Object: string(commandName), User: string(user)})
		return false
	}
	s.reviewStreams() // they must not outlast the rights with which they began
	return true
}
