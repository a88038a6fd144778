package session

import (
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// clientFilter selects sessions by the options of CLIENT LIST and CLIENT KILL. Fields that are
// empty select all sessions.
type clientFilter struct {
	id          uint64 // 0 for any
	addr, bound string
	user        string
	typed       bool // only clients of a class
	class       config.ClientClass
	master      bool // only connections to a master; no session is one
	skipMe      bool
}

func (f *clientFilter) selects(s *session) bool {
	switch {
	case f.master, f.typed && f.class != s.limit.class(),
		f.id != 0 && f.id != s.id,
		f.addr != "" && f.addr != s.conn.Remote,
		f.bound != "" && f.bound != s.conn.Bound,
		f.user != "" && f.user != s.status.profile().user:
		return false
	}
	return true
}

// byType sets the class from the option TYPE, or returns an error text.
func (f *clientFilter) byType(word []byte) string {
	class, ok := config.ParseClientClass(string(word))
	if f.master = strings.EqualFold(string(word), "master"); !ok && !f.master {
		return "ERR Unknown client type '" + string(word) + "'"
	}
	f.typed, f.class = true, class
	return ""
}

// clientChoice is what the arguments of CLIENT LIST select: the sessions that match the filter, or if there are ids, the
// sessions with these ids, in their order.
type clientChoice struct {
	clientFilter
	ids []int64
}

// from returns the selected sessions.
func (l *clientChoice) from(all *registry) []*session {
	var list []*session
	if l.ids == nil {
		for _, s := range all.list() {
			if l.selects(s) {
				list = append(list, s)
			}
		}
	}
	for _, id := range l.ids {
		if s := all.get(uint64(id)); s != nil {
			list = append(list, s)
		}
	}
	return list
}

// parseClientList parses the arguments of CLIENT LIST.
func parseClientList(args [][]byte) (l clientChoice, text string) {
	if len(args) == 0 {
		return l, ""
	}
	option := strings.ToLower(string(args[0]))
	switch {
	case option == "type" && len(args) == 2:
		return l, l.byType(args[1])
	case option == "id" && len(args) > 1:
		for _, a := range args[1:] {
			id, ok := fsm.ParseInt(a)
			if !ok {
				return l, "ERR Invalid client ID"
			}
			l.ids = append(l.ids, id)
		}
		return l, ""
	}
	return l, errs.Syntax
}

// parseClientKill parses the arguments of CLIENT KILL.
func parseClientKill(args [][]byte, users *acl.Users) (f clientFilter, text string) {
	if len(args) == 1 {
		return clientFilter{addr: string(args[0])}, ""
	}
	f.skipMe = true
	for ; len(args) > 0; args = args[2:] {
		if len(args) == 1 {
			return f, errs.Syntax
		}
		if text := f.killOption(strings.ToLower(string(args[0])), args[1], users); text != "" {
			return f, text
		}
	}
	return f, ""
}

func (f *clientFilter) killOption(option string, value []byte, users *acl.Users) string {
	switch option {
	case "id":
		id, ok := fsm.ParseInt(value)
		if !ok || id < 1 {
			return "ERR client-id should be greater than 0"
		}
		f.id = uint64(id)
	case "type":
		return f.byType(value)
	case "addr":
		f.addr = string(value)
	case "laddr":
		f.bound = string(value)
	case "user":
		if users.Named(string(value)) == nil {
			return "ERR No such user '" + string(value) + "'"
		}
		f.user = string(value)
	case "skipme":
		switch strings.ToLower(string(value)) {
		case "yes":
			f.skipMe = true
		case "no":
			f.skipMe = false
		default:
			return errs.Syntax
		}
	default:
		return errs.Syntax
	}
	return ""
}
