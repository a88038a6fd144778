package edit

import (
	"crypto/rand"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/observe"
)

// A command is a command's name and arguments.
type command []string

// An access says how to read and change one kind of target. The zero value can do nothing.
type access struct {
	read   func(c *observe.Conn, t Target) (observe.Reply, error) // the reply is null if the target is gone
	length string                                                 // a command whose reply is part of the version; may be empty
	save   func(c *observe.Conn, t Target, text string) ([]command, error)
	remove func(t Target) []command

	readIsOptional bool // a user whom the ACL denies read can still delete the target
}

func accessTo(keyType string, element bool) access {
	switch {
	case element:
		return map[string]access{
			"hash":   {read: readWith("HGET"), save: saveField, remove: removeWith("HDEL")},
			"list":   {read: readWith("LINDEX"), length: "LLEN", save: saveAtIndex, remove: removeAtIndex},
			"set":    {read: readMember, save: saveMember, remove: removeWith("SREM")},
			"zset":   {read: readWith("ZSCORE"), save: saveScore, remove: removeWith("ZREM")},
			"stream": {read: readEntry, remove: removeWith("XDEL")},
		}[keyType]
	case keyType == documentType:
		return access{read: readDocument, readIsOptional: true, save: saveDocument, remove: removeKey}
	case keyType == "string":
		return access{read: readString, length: "STRLEN", save: saveString, remove: removeKey}
	}
	return access{read: func(*observe.Conn, Target) (observe.Reply, error) { return found(""), nil }, remove: removeKey}
}

func found(text string) observe.Reply { return observe.Reply{Kind: observe.StringReply, Text: text} }

func readWith(verb string) func(*observe.Conn, Target) (observe.Reply, error) {
	return func(c *observe.Conn, t Target) (observe.Reply, error) { return c.Do(MaxBytes, verb, t.Key, *t.Element) }
}

func removeWith(verb string) func(Target) []command {
	return func(t Target) []command { return []command{{verb, t.Key, *t.Element}} }
}

func removeKey(t Target) []command { return []command{{"UNLINK", t.Key}} }

// readString asks for one byte more than MaxBytes, so that the reply shows whether the string is longer than MaxBytes.
func readString(c *observe.Conn, t Target) (observe.Reply, error) {
	return c.Do(MaxBytes, "GETRANGE", t.Key, "0", strconv.Itoa(MaxBytes))
}

func saveString(_ *observe.Conn, t Target, text string) ([]command, error) {
	return []command{{"SET", t.Key, text, "XX", "KEEPTTL"}}, nil
}

// saveField returns the commands that set a hash field and then restore its TTL, because HSET removes the TTL.
func saveField(c *observe.Conn, t Target, text string) ([]command, error) {
	commands := []command{{"HSET", t.Key, *t.Element, text}}
	deadlines, err := c.Do(0, "HPEXPIRETIME", t.Key, "FIELDS", "1", *t.Element)
	if observe.Refused(err, "ERR") && strings.Contains(err.Error(), "unknown command") { // the cluster's feature level has no field TTLs
		return commands, nil
	}
	for _, at := range deadlines.Elements {
		if at.Text == "-2" { // the field does not exist
			return nil, ErrGone
		} else if at.Text != "-1" { // -1 means no TTL
			commands = append(commands, command{"HPEXPIREAT", t.Key, at.Text, "FIELDS", "1", *t.Element})
		}
	}
	return commands, err
}

func saveAtIndex(_ *observe.Conn, t Target, text string) ([]command, error) {
	return []command{{"LSET", t.Key, *t.Element, text}}, nil
}

// removeAtIndex overwrites an element with a unique value and then removes that value, because Redis has no command that removes a list
// element by its index.
func removeAtIndex(t Target) []command {
	mark := "deleted-" + rand.Text()
	return []command{{"LSET", t.Key, *t.Element, mark}, {"LREM", t.Key, "1", mark}}
}

func readMember(c *observe.Conn, t Target) (observe.Reply, error) {
	isMember, err := c.Do(0, "SISMEMBER", t.Key, *t.Element)
	if isMember.Text != "1" {
		return observe.Reply{}, err
	}
	return found(*t.Element), nil
}

// saveMember adds the new member before it removes the old one. Otherwise the set could become empty, which would delete it along with its
// TTL.
func saveMember(_ *observe.Conn, t Target, text string) ([]command, error) {
	return []command{{"SADD", t.Key, text}, {"SREM", t.Key, *t.Element}}, nil
}

func saveScore(_ *observe.Conn, t Target, text string) ([]command, error) {
	return []command{{"ZADD", t.Key, "XX", strings.TrimSpace(text), *t.Element}}, nil
}

// readEntry only checks that a stream entry exists. That is enough for its version, because stream entries never change.
func readEntry(c *observe.Conn, t Target) (observe.Reply, error) {
	entries, err := c.Do(0, "XRANGE", t.Key, *t.Element, *t.Element, "COUNT", "1")
	if len(entries.Elements) == 0 {
		return observe.Reply{}, err
	}
	return found(""), nil
}
