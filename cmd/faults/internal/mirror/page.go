package mirror

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// century is what the consumer adds to each expiry time, in milliseconds.
const century = 100 * 365 * 86_400_000

// page is a reply to RAFT CHANGES.
type page struct {
	cursor  string
	changes []change
	current bool // no more changes are waiting
}

type change struct {
	db       int
	key      string     // empty for a flush or a swap
	commands [][]string // with a century added to their expiry times
}

func parsePage(answer any) (page, error) {
	parts, _ := answer.([]any)
	if len(parts) != 3 || !slices.Contains([]any{"partial", "copying", "behind", "current"}, parts[2]) {
		return page{}, fmt.Errorf("a malformed reply: %.200s", fmt.Sprint(answer))
	}
	p := page{cursor: fmt.Sprint(parts[0]), current: parts[2] == "current"}
	list, _ := parts[1].([]any)
	for _, element := range list {
		c, ok := parseChange(element)
		if !ok {
			return page{}, fmt.Errorf("a malformed change: %.200q", fmt.Sprint(element))
		}
		p.changes = append(p.changes, c)
	}
	return p, nil
}

func parseChange(answer any) (c change, ok bool) {
	fields, _ := answer.([]any)
	if len(fields) != 6 {
		return c, false
	}
	db, ok := fields[2].(int64)
	c.db = int(db)
	c.key, _ = fields[3].(string)
	commands, _ := fields[5].([]any)
	for _, command := range commands {
		words := texts(command)
		ok = ok && len(words) > 0 && postpone(words)
		c.commands = append(c.commands, words)
	}
	return c, ok
}

// postpone adds a century to the expiry time that a command sets, if any. It reports whether the command is well-formed.
func postpone(words []string) bool {
	if !strings.EqualFold(words[0], "PEXPIREAT") && !strings.EqualFold(words[0], "HPEXPIREAT") {
		return true
	}
	if len(words) < 3 {
		return false
	}
	deadline, err := strconv.ParseInt(words[2], 10, 64)
	words[2] = strconv.FormatInt(deadline+century, 10)
	return err == nil
}

// commandsFor returns the commands that apply a page to the redis-server and store its cursor.
func (m *Mirror) commandsFor(p page) (all [][]string) {
	selected := -1
	add := func(db int, words ...string) {
		if db != selected {
			all = append(all, selectDB(db))
			selected = db
		}
		all = append(all, words)
	}
	for _, c := range p.changes {
		for _, words := range c.commands {
			if c.db == 0 && m.hasJournal(c.key) {
				add(ownDB, "RPUSH", cmp.Or(m.Sources[c.key], c.key), encodeCommand(words))
			} else {
				add(c.db, words...)
			}
		}
	}
	add(ownDB, "HSET", stateKey, "cursor", p.cursor)
	add(ownDB, "HINCRBY", stateKey, "changes", strconv.Itoa(len(p.changes)))
	return all
}

func (m *Mirror) hasJournal(key string) bool {
	return slices.ContainsFunc(m.Journaled, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// encodeCommand encodes a command as an element of a journal. The words may be binary.
func encodeCommand(words []string) string {
	raw := make([][]byte, len(words))
	for i, w := range words {
		raw[i] = []byte(w)
	}
	text, _ := json.Marshal(raw) // encoding bytes cannot fail
	return string(text)
}

func decodeCommand(text string) (words []string, err error) {
	var raw [][]byte
	err = json.Unmarshal([]byte(text), &raw)
	for _, w := range raw {
		words = append(words, string(w))
	}
	return words, err
}

func selectDB(db int) []string { return []string{"SELECT", strconv.Itoa(db)} }

// texts returns the elements of an array of strings.
func texts(answer any) []string {
	list, _ := answer.([]any)
	words := make([]string, len(list))
	for i, element := range list {
		words[i], _ = element.(string)
	}
	return words
}
