package observe

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Limits of the views about keys.
const (
	pageRows    = 50      // keys or elements per page; a SCAN may return a few more
	pageBytes   = 1 << 20 // roughly how much the node is asked to send for a page of large elements
	itemBytes   = 512     // how much of an element is shown
	keyBytes    = 4 << 10 // how much of a key's name is read; a key with a longer name cannot be opened
	stringBytes = 4 << 10 // how much of a string is shown per page
	scanCount   = 250     // keys that one SCAN looks at in a search
	bigRows     = 25

	searchTime  = 2 * time.Second // how long to search for keys that match a pattern
	bigKeysTime = 10 * time.Second
)

// A keyInfo describes a key.
type keyInfo struct {
	name, kind, ttl, memory, length value
}

// describe returns what the node reports about keys. It leaves out keys that are gone, and keys that the user is not allowed to read.
func (c *Conn) describe(names []value) ([]keyInfo, error) {
	var commands, lengths []command
	for _, name := range names {
		commands = append(commands, command{"TYPE", name.text}, command{"PTTL", name.text}, command{"MEMORY", "USAGE", name.text})
	}
	replies, err := c.pipeline(itemBytes, commands...)
	if err != nil {
		return nil, err
	}
	var keys []keyInfo
	var measured []int // for each command in lengths, the index of its key in keys
	types := dataTypes()
	for i, name := range names {
		k := keyInfo{name: name, kind: replies[3*i], ttl: replies[3*i+1], memory: replies[3*i+2]}
		t, known := types[k.kind.text]
		switch {
		case isKeyDenied(k.kind.err): // if the name is truncated, the node has checked only its beginning against the ACL
			continue
		case name.isCut(): // the truncated name was sent, so the replies describe a different key
			k = keyInfo{name: name}
		case k.kind.text == "none":
			continue
		case k.kind.err != nil:
			return nil, k.kind.err
		case known && t.length != "":
			lengths = append(lengths, command{t.length, name.text})
			measured = append(measured, len(keys))
		}
		keys = append(keys, k)
	}
	replies, err = c.pipeline(itemBytes, lengths...)
	for i, length := range replies {
		k := &keys[measured[i]]
		k.length = length
		if field := types[k.kind.text].lengthField; field != "" && length.err == nil {
			k.length = length.field(field)
		}
	}
	return keys, err
}

// figures returns the key's length, memory and TTL as text.
func (k keyInfo) figures() (length, memory, ttl string) {
	length, memory, ttl = unknown, unknown, unknown
	if k.length.text != "" {
		length = formatCount(k.length.number())
	}
	if k.memory.text != "" {
		memory = formatBytes(float64(k.memory.number()))
	}
	if ms := k.ttl.number(); ms > 0 {
		ttl = formatSeconds((ms + 500) / 1000)
	}
	return length, memory, ttl
}

// listKeys fills t with a row for each key.
func (c *Conn) listKeys(t *Table, db int, names []value) error {
	t.Columns = []Column{{"Key", Data}, {"Type", Label}, {"Length", Figure}, {"Memory", Figure}, {"TTL", Figure}}
	keys, err := c.describe(names)
	if err != nil {
		return err
	}
	for _, k := range keys {
		length, memory, ttl := k.figures()
		row := Row{Cells: []Cell{plain(k.title()), {cmp.Or(k.kind.shown(), unknown), Faint}, plain(length), plain(memory), plain(ttl)}}
		if !k.name.isCut() {
			row.Opens = &Query{DB: db, HasKey: true, Key: k.name.text}
		}
		t.Rows = append(t.Rows, row)
	}
	return nil
}

// title returns the beginning of the key's name.
func (k keyInfo) title() string {
	return cmp.Or(value{text: cut(k.name.text).text, size: k.name.size}.shown(), `""`)
}

// selectDB prepares a new connection for reading the keys of a database.
func (c *Conn) selectDB(db int) error {
	hello, err := c.do(itemBytes, "HELLO")
	if hello.field("mode").text == "cluster" { // otherwise a follower would redirect reads to the leader, or wait for one
		_, err = c.do(itemBytes, "READONLY")
	}
	if err != nil && !Refused(err, "NOPERM") {
		return err
	}
	if db == 0 {
		return nil
	}
	_, err = c.do(itemBytes, "SELECT", strconv.Itoa(db))
	return err
}

// scan calls visit with the names from each SCAN, until visit returns false, timeLimit has passed, or there are no more keys. It returns
// the query that continues the scan, or nil if the scan is complete. It pauses between two SCAN commands, so that other clients get their
// share.
func (c *Conn) scan(q Query, count int, timeLimit time.Duration, visit func(names []value) (more bool, err error)) (*Query, error) {
	if err := c.selectDB(q.DB); err != nil {
		return nil, err
	}
	for end := time.Now().Add(timeLimit); ; {
		began := time.Now()
		reply, err := c.do(keyBytes, "SCAN", cmp.Or(q.Cursor, "0"), "MATCH", cmp.Or(q.Pattern, "*"), "COUNT", strconv.Itoa(count))
		if err != nil {
			return nil, err
		}
		more, err := visit(reply.at(1).list)
		q.Cursor = reply.at(0).text
		if err != nil || q.Cursor == "0" {
			return nil, err
		}
		if !more || time.Now().After(end) {
			return &q, nil
		}
		pause(began)
	}
}

// pause sleeps for as long as the scan step that started at stepStart took, but for at most 10 ms.
func pause(stepStart time.Time) { time.Sleep(min(time.Since(stepStart), 10*time.Millisecond)) }

// measure returns keys with their memory usage. It leaves out keys that are gone, whose names are truncated, or that the user is not
// allowed to read.
func (c *Conn) measure(names []value) (keys []keyInfo, err error) {
	var commands []command
	for _, name := range names {
		commands = append(commands, command{"MEMORY", "USAGE", name.text})
	}
	sizes, err := c.pipeline(itemBytes, commands...)
	for i, size := range sizes {
		if size.err != nil && !isKeyDenied(size.err) {
			return nil, size.err
		} else if size.text != "" && !names[i].isCut() {
			keys = append(keys, keyInfo{name: names[i], memory: size})
		}
	}
	return keys, err
}

// browse lists a page of keys or, if q names a key, a page of that key's value.
func browse(c *Conn, q Query) (t Table, err error) {
	if q.HasKey {
		return readKey(c, q)
	}
	t.Title = fmt.Sprintf("Keys in database %d", q.DB)
	count := scanCount
	if q.Pattern == "" {
		count = pageRows
	}
	var found []value
	t.Next, err = c.scan(q, count, searchTime, func(names []value) (bool, error) {
		found = append(found, names...)
		return len(found) < pageRows, nil
	})
	if err != nil {
		return t, err
	}
	slices.SortFunc(found, func(a, b value) int { return cmp.Compare(a.text, b.text) })
	err = c.listKeys(&t, q.DB, found)
	if len(t.Rows) == 0 && t.Next != nil {
		t.Note = "No keys found so far. The next page continues the search."
	} else if len(t.Rows) == 0 {
		t.Note = "No keys found."
	}
	return t, err
}

// bigKeys lists the keys that use the most memory, among those that it can look at in bigKeysTime.
func bigKeys(c *Conn, q Query) (t Table, err error) {
	if q.HasKey {
		return readKey(c, q)
	}
	t.Title = fmt.Sprintf("Big keys in database %d", q.DB)
	var biggest []keyInfo
	var seen, total int64
	t.Next, err = c.scan(q, scanCount, bigKeysTime, func(names []value) (bool, error) {
		keys, err := c.measure(names)
		for _, k := range keys {
			biggest = append(biggest, k)
			seen++
			total += k.memory.number()
		}
		slices.SortStableFunc(biggest, func(a, b keyInfo) int { return cmp.Compare(b.memory.number(), a.memory.number()) })
		biggest = biggest[:min(len(biggest), bigRows)]
		return true, err
	})
	if err != nil {
		return t, err
	}
	var names []value
	for _, k := range biggest {
		names = append(names, k.name)
	}
	t.Note = fmt.Sprintf("Keys measured: %s, using %s in total.", formatCount(seen), formatBytes(float64(total)))
	if t.Next != nil {
		t.Note += " The scan ran out of time. The next page measures the remaining keys."
	}
	err = c.listKeys(&t, q.DB, names)
	return t, err
}

// isKeyDenied reports whether err says that the ACL denies access to the key, rather than to the command.
func isKeyDenied(err error) bool {
	if !Refused(err, "NOPERM") {
		return false
	}
	return strings.Contains(err.Error(), " keys ") || strings.HasSuffix(err.Error(), " a key")
}
