package session

import (
	"bytes"
	"strconv"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// ConnectionCommands declares the basic commands of a connection, such as PING, SELECT and RESET.
func ConnectionCommands() []*command.Spec {
	const (
		basicFlags = command.Loading | command.Stale | command.Fast
		quitFlags  = basicFlags | command.NoScript | command.NoAuth | command.AllowBusy | command.RunInMulti | command.AllowSubscriber
		noEffect   = "Has no effect outside [cluster mode](cluster-mode.md), because every node accepts all commands. Redis returns an " +
			"error in that case."
	)
	return []*command.Spec{
		{Name: "ping", Usage: "[message]", Summary: "Ping the server", Since: "1.0.0", Group: "connection",
			Complexity: "O(1)", Flags: command.Fast | command.AllowSubscriber,
			Tips:    []string{"request_policy:all_shards", "response_policy:all_succeeded"},
			Handler: handler(pingCommand), InScript: fsm.PingInScript},
		{Name: "echo", Usage: "message", Summary: "Echo the given string", Since: "1.0.0", Group: "connection",
			Complexity: "O(1)", Flags: basicFlags, Handler: handler(echoCommand), InScript: fsm.EchoInScript},
		{Name: "select", Usage: "index", Summary: "Change the selected database for the current connection", Since: "1.0.0",
			Group: "connection", Complexity: "O(1)", Flags: basicFlags, Handler: handler(selectCommand), InScript: fsm.SelectInScript,
			Spread: command.Spread{NamesDatabases: true}, Hooks: Hooks{selects: selectedDatabase}},
		{Name: "quit", Usage: "[arg [arg ...]]", Summary: "Close the connection", Since: "1.0.0", Group: "connection",
			Complexity: "O(1)", Flags: quitFlags, Handler: handler(quitCommand)},
		{Name: "reset", Summary: "Reset the connection", Since: "6.2.0", Group: "connection", Complexity: "O(1)",
			Flags: quitFlags, Handler: handler(resetCommand)},
		{Name: "readonly", Summary: "Enable reads on a connection to a replica", Since: "3.0.0",
			Group: "cluster", Complexity: "O(1)", Flags: basicFlags, Categories: command.CatConnection, Handler: setReadOnly(true),
			Differs: noEffect},
		{Name: "readwrite", Summary: "Disable reads on a connection to a replica", Since: "3.0.0",
			Group: "cluster", Complexity: "O(1)", Flags: basicFlags, Categories: command.CatConnection, Handler: setReadOnly(false),
			Differs: noEffect},
	}
}

func pingCommand(s *session, args [][]byte, out reply.Sink) {
	subscriber := s.subs.subscriber.Subscribed() && !out.RESP3() // a RESP2 subscriber expects only arrays
	switch {
	case len(args) > 2:
		out.Error(errs.Arity("ping"))
	case subscriber:
		out.Array(2)
		out.Text("pong")
		out.Bulk(bytes.Join(args[1:], nil))
	case len(args) == 2:
		out.Bulk(args[1])
	default:
		out.Status("PONG")
	}
}

func echoCommand(_ *session, args [][]byte, out reply.Sink) { out.Bulk(args[1]) }

func selectCommand(s *session, args [][]byte, out reply.Sink) {
	n, problem := s.parseDatabase(args[1])
	if problem != "" {
		out.Error(problem)
		return
	}
	s.db = n
	s.status.show(func(p *profile) { p.db = n })
	out.Status("OK")
}

// selectedDatabase returns the database that a SELECT selects. ok is false if the argument is invalid.
func selectedDatabase(s *session, args [][]byte) (db int, ok bool) {
	db, problem := s.parseDatabase(args[1])
	return db, problem == ""
}

// parseDatabase parses the number of a database. It returns an error text if the number is invalid.
func (s *session) parseDatabase(arg []byte) (n int, problem string) {
	n, err := strconv.Atoi(string(arg))
	switch {
	case err != nil:
		return 0, errs.NotInteger
	case n != 0 && s.client.Options.Clustered:
		return 0, errs.ClusterSelect
	case n < 0 || n >= s.node.Machine.Databases():
		return 0, errs.DBIndex
	}
	return n, ""
}

func quitCommand(s *session, _ [][]byte, out reply.Sink) {
	out.Status("OK")
	s.life.closing = true
}

func resetCommand(s *session, _ [][]byte, out reply.Sink) {
	s.reset()
	out.Status("RESET")
}

// setReadOnly returns the handler of READONLY or READWRITE. Outside cluster mode every node accepts reads at all times.
func setReadOnly(on bool) handler {
	return func(s *session, _ [][]byte, out reply.Sink) {
		remembered := s.client.Options.Clustered || s.node.Machine.Dialect().Server.ShowsReadOnly
		s.status.show(func(p *profile) { p.readOnly = on && remembered })
		out.Status("OK")
	}
}
