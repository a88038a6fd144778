package admin

import (
	"time"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/stats"
)

// writeUser writes the reply of ACL GETUSER.
func writeUser(out reply.Sink, notation acl.Notation, u *acl.User) {
	selectors := selectorFields(notation, u)
	flags := notation.Flags(u)
	out.Map(3 + len(selectors[0])/2)
	out.Text("flags")
	out.Set(len(flags))
	writeEach(out, flags...)
	out.Text("passwords")
	writeTexts(out, u.Passwords())
	writeEach(out, selectors[0]...)
	out.Text("selectors")
	out.Array(len(selectors) - 1)
	for _, fields := range selectors[1:] {
		out.Map(len(fields) / 2)
		writeEach(out, fields...)
	}
}

// selectorFields returns a list of alternating field names and values for each selector of a user. Redis has no field for databases, so
// only users with database rules get that field.
func selectorFields(notation acl.Notation, u *acl.User) (selectors [][]string) {
	for _, s := range notation.Selectors(u) {
		selectors = append(selectors, []string{"commands", s.Commands, "keys", s.Keys, "channels", s.Channels})
	}
	if u.LimitsDatabases() {
		for i, databases := range u.Databases() {
			selectors[i] = append(selectors[i], "databases", databases)
		}
	}
	return selectors
}

// writeLogEntry writes an entry of ACL LOG.
func writeLogEntry(out reply.Sink, e *stats.ACLLogEntry, withID bool) {
	if withID {
		out.Map(10)
	} else {
		out.Map(7)
	}
	out.Text("count")
	out.Int(e.Count)
	writeEach(out, "reason", e.Reason, "context", e.Context, "object", e.Object, "username", e.User, "age-seconds")
	out.Double(float64(time.Since(e.Time).Milliseconds()) / 1000)
	writeEach(out, "client-info", e.Client)
	if withID {
		out.Text("entry-id")
		out.Int(e.ID)
		out.Text("timestamp-created")
		out.Int(e.Created.UnixMilli())
		out.Text("timestamp-last-updated")
		out.Int(e.Time.UnixMilli())
	}
}

// writeEach writes each text as a separate element, without an array header.
func writeEach(out reply.Sink, texts ...string) {
	for _, text := range texts {
		out.Text(text)
	}
}
