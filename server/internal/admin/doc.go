// Package admin implements the commands that administer a node or its cluster.
//
// Each family of commands is a struct, such as ACL, Cluster or Raft. Its exported fields are everything that it needs from the server. Its
// handlers are methods, which see their client as a session.Caller. Handlers of different clients run in parallel. Config is a short
// example.
//
// The methods that declare commands, such as Config.Commands, must not read the fields. The server calls them on zero values, because the
// components that the fields point to need the command table. It sets the fields before it serves clients, and never changes them again.
//
// A handler runs on a worker that also serves other clients. So to block, it must either use the methods of its Caller or call
// Caller.HandOff first.
package admin
