package session

import (
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/tracking"
)

// trackingCommands returns the subcommands of CLIENT for client-side caching.
func trackingCommands() []*command.Spec {
	const flags = command.NoScript | command.Loading | command.Stale | command.KeepCaching
	return []*command.Spec{
		{Name: "caching", Usage: "mode=<YES | NO>", Summary: "Choose whether the keys of the next command are tracked", Since: "6.0.0",
			Complexity: "O(1)", Flags: flags, Handler: handler(clientCaching),
			Hooks: Hooks{caches: func(t *tracking.Client, args [][]byte) bool { return refuseCaching(t, args[2]) == "" }}},
		{Name: "getredir", Summary: "Return the ID of the client that gets the invalidation messages of this one", Since: "6.0.0",
			Complexity: "O(1)", Flags: flags, Handler: handler(clientGetredir)},
		{Name: "tracking", Usage: "status=<ON | OFF> [REDIRECT client-id:integer] [PREFIX prefix [PREFIX prefix ...]] [BCAST] [OPTIN] " +
			"[OPTOUT] [NOLOOP]",
			Summary: "Turn invalidation messages for client-side caching on or off", Since: "6.0.0",
			Complexity: "O(1). Some options may introduce additional complexity.", Flags: flags, Handler: handler(clientTracking),
			Hooks: Hooks{switchesTracking: true, StartsMessages: true},
			Differs: "Invalidation messages are sent by the client's own node when it applies a change. SWAPDB invalidates all keys, " +
				"as FLUSHALL does."},
		{Name: "trackinginfo", Summary: "Return the options of client-side caching for the current connection", Since: "6.2.0",
			Complexity: "O(1)", Flags: flags, Handler: handler(clientTrackinginfo)},
	}
}

// trackingRequest holds the arguments of CLIENT TRACKING.
type trackingRequest struct {
	tracking.Options
	on       bool
	prefixes []string
}

// parseTracking parses the arguments of CLIENT TRACKING. current is the client's tracking state, or nil if tracking is off. isConnected
// reports whether a client with the given ID exists. parseTracking returns an error text if the arguments are invalid.
func parseTracking(args [][]byte, current *tracking.Client, isConnected func(id uint64) bool) (r trackingRequest, problem string) {
	for i := 1; i < len(args); i++ {
		hasValue := len(args) > i+1
		option := strings.ToLower(string(args[i]))
		switch {
		case option == "redirect" && hasValue:
			i++
			problem = r.redirectTo(args[i], isConnected)
			if problem != "" {
				return r, problem
			}
		case option == "prefix" && hasValue:
			i++
			r.prefixes = append(r.prefixes, string(args[i]))
		case option == "bcast":
			r.Bcast = true
		case option == "optin":
			r.OptIn = true
		case option == "optout":
			r.OptOut = true
		case option == "noloop":
			r.NoLoop = true
		default:
			return r, errs.Syntax
		}
	}
	switch strings.ToLower(string(args[0])) {
	case "on":
		r.on = true
		return r, r.conflict(current)
	case "off":
		return r, ""
	}
	return r, errs.Syntax
}

func (r *trackingRequest) redirectTo(arg []byte, isConnected func(id uint64) bool) string {
	if r.Redirect != 0 {
		return errs.RedirectTwice
	}
	id, err := strconv.ParseInt(string(arg), 10, 64)
	switch {
	case err != nil:
		return errs.NotInteger
	case id <= 0 || !isConnected(uint64(id)):
		return errs.RedirectNobody
	}
	r.Redirect = uint64(id)
	return ""
}

// conflict returns the error for options that contradict each other or the client's current options, or "" if there is none.
func (r *trackingRequest) conflict(current *tracking.Client) string {
	var old tracking.Options
	var prefixes []string
	if current != nil {
		old, prefixes = current.Options, current.Prefixes
	}
	switch {
	case !r.Bcast && len(r.prefixes) > 0:
		return errs.PrefixAlone
	case current != nil && old.Bcast != r.Bcast:
		return errs.SwitchBcast
	case r.Bcast && (r.OptIn || r.OptOut):
		return errs.BcastOpt
	case r.OptIn && r.OptOut:
		return errs.OptBoth
	case r.OptIn && old.OptOut, r.OptOut && old.OptIn:
		return errs.SwitchOpt
	}
	return r.overlap(prefixes)
}

// overlap returns the error for prefixes that overlap with each other or with the client's existing prefixes, or "" if there is none.
func (r *trackingRequest) overlap(old []string) string {
	if p, other, existing, found := tracking.Overlap(old, r.prefixes); found {
		return errs.PrefixOverlap(p, other, existing)
	}
	return ""
}

func clientTracking(s *session, args [][]byte, out reply.Sink) {
	r, problem := parseTracking(args[2:], s.client.Tracks, func(id uint64) bool { return s.host.sessions.get(id) != nil })
	switch {
	case problem != "":
		out.Error(problem)
		return
	case r.on:
		s.outbox.Enable()
		s.client.Tracks = s.node.Tracking.Enable(receiver{s}, r.Options, r.prefixes)
		s.client.RelayBroadcast()
	default:
		s.caching.untrack()
	}
	out.Status("OK")
}

func clientCaching(s *session, args [][]byte, out reply.Sink) {
	if problem := refuseCaching(s.client.Tracks, args[2]); problem != "" {
		out.Error(problem)
		return
	}
	s.caching.next = true
	out.Status("OK")
}

// refuseCaching returns the error for CLIENT CACHING if the options of the client do not allow it, or "" if they do.
func refuseCaching(t *tracking.Client, mode []byte) string {
	yes := command.IsWord(mode, "YES")
	no := command.IsWord(mode, "NO")
	switch {
	case t == nil:
		return errs.CachingUntracked
	case yes && !t.OptIn:
		return errs.CachingYes
	case no && !t.OptOut:
		return errs.CachingNo
	case !yes && !no:
		return errs.Syntax
	}
	return ""
}

func clientGetredir(s *session, _ [][]byte, out reply.Sink) {
	_, redirect := s.node.Tracking.Describe(s.id)
	out.Int(redirect)
}

func clientTrackinginfo(s *session, _ [][]byte, out reply.Sink) {
	words := []string{"off"}
	var prefixes []string
	flags, redirect := s.node.Tracking.Describe(s.id)
	if t := s.client.Tracks; t != nil {
		prefixes = t.Prefixes
		words[0] = "on"
		for _, w := range []struct {
			word string
			set  bool
		}{
			{"bcast", t.Bcast}, {"optin", t.OptIn}, {"caching-yes", t.OptIn && s.caching.next}, {"optout", t.OptOut},
			{"caching-no", t.OptOut && s.caching.next}, {"noloop", t.NoLoop}, {"broken_redirect", strings.Contains(flags, "R")},
		} {
			if w.set {
				words = append(words, w.word)
			}
		}
	}
	out.Map(3)
	out.Text("flags")
	out.Set(len(words))
	for _, w := range words {
		out.Text(w)
	}
	out.Text("redirect")
	out.Int(redirect)
	out.Text("prefixes")
	out.Array(len(prefixes))
	for _, p := range prefixes {
		out.Text(p)
	}
}
