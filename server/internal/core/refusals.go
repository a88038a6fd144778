package core

import "sync/atomic"

// Refusals counts what limits and access control lists have refused.
type Refusals struct {
	QueryBuffer, OutputBuffer             atomic.Uint64 // clients that were disconnected at the limit of that buffer
	Auth, Command, Key, Channel, Database atomic.Uint64 // denials, by their reason in ACL LOG
}

func (r *Refusals) countDenial(reason string) {
	switch reason {
	case "auth":
		r.Auth.Add(1)
	case "command":
		r.Command.Add(1)
	case "key":
		r.Key.Add(1)
	case "channel":
		r.Channel.Add(1)
	default:
		r.Database.Add(1)
	}
}

func (r *Refusals) reset() {
	for _, n := range []*atomic.Uint64{&r.QueryBuffer, &r.OutputBuffer, &r.Auth, &r.Command, &r.Key, &r.Channel, &r.Database} {
		n.Store(0)
	}
}
