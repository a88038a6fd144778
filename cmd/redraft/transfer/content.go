package transfer

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/redraftdb/redraft/cmd/redraft/internal/rdbkeys"
)

// Values are read with the commands that applications use, and not with DUMP. So the encoding does not matter, and a comparison also finds
// a payload that RESTORE has misread. The values of modules are the exception.

// pageElements is the number of elements that one command reads, so that no server is blocked for long.
const pageElements = 512

// A content holds digests of what a key holds. It is the zero value if the key could not be read, because it changed.
type content struct {
	read           bool
	value          uint64
	fieldDeadlines uint64
	groups         uint64 // the consumer groups of a stream

	// A server does not tell its replicas that a consumer has read its pending entries again, or was created by a read that found
	// nothing. So these parts of the groups have separate digests.
	deliveries uint64
	consumers  digestSet
}

// contentReader returns the function that reads values of a type, or nil if redraft does not have the type.
func contentReader(typ string) func(r *reader) content {
	switch typ {
	case "string":
		return readString
	case "list":
		return readList
	case "set":
		return readSet
	case "zset":
		return readZSet
	case "hash":
		return readHash
	case "stream":
		return readStream
	}
	if rdbkeys.HasModuleType(typ) {
		return readModule
	}
	return nil
}

// digestOf returns the digest of a sequence of strings.
func digestOf(texts ...string) uint64 {
	h := sha256.New()
	for _, text := range texts {
		_, _ = h.Write(binary.AppendUvarint(nil, uint64(len(text))))
		for len(text) > 0 { // a large string is not copied as a whole
			n := min(len(text), 32<<10)
			_, _ = h.Write([]byte(text[:n]))
			text = text[n:]
		}
	}
	return binary.LittleEndian.Uint64(h.Sum(nil))
}

// A digestSet collects elements whose order does not matter. SCAN may return an element twice, which does not matter either.
type digestSet []uint64

func (s *digestSet) add(texts ...string) { *s = append(*s, digestOf(texts...)) }

// includes reports whether s has all elements of other.
func (s *digestSet) includes(other digestSet) bool {
	slices.Sort(*s)
	return !slices.ContainsFunc(other, func(d uint64) bool {
		_, found := slices.BinarySearch(*s, d)
		return !found
	})
}

func (s *digestSet) sum() (sum uint64) {
	slices.Sort(*s)
	for _, d := range slices.Compact(*s) {
		sum += d
	}
	return sum
}

func readString(r *reader) content {
	text := asText(r.ask("GET", r.key))
	const dense, sparse = "HYLL\x00\x00\x00\x00", "HYLL\x01\x00\x00\x00" // how a HyperLogLog begins
	// Skip bytes 8 to 15, in which PFCOUNT caches its result, but only on the server that ran it.
	if len(text) >= 16 && (text[:8] == dense || text[:8] == sparse) {
		return content{read: true, value: digestOf(text[:8], text[16:])}
	}
	return content{read: true, value: digestOf(text)}
}

// readModule reads a value of any module type. Servers compress payloads and print numbers differently, so it is encoded again.
func readModule(r *reader) content {
	payload := r.ask("DUMP", r.key)
	return content{read: payload != nil, value: digestOf(string(rdbkeys.Canonical([]byte(asText(payload)))))}
}

func readList(r *reader) content {
	c := content{read: true}
	for at := 0; ; at += pageElements {
		page := asList(r.ask("LRANGE", r.key, at, at+pageElements-1))
		c.value += digestOf(append(flatten(nil, page), strconv.Itoa(at))...)
		if len(page) < pageElements {
			return c
		}
	}
}

// flatten appends the strings in a reply, at any depth.
func flatten(texts []string, value any) []string {
	list, ok := value.([]any)
	if !ok {
		return append(texts, asText(value))
	}
	texts = append(texts, strconv.Itoa(len(list)))
	for _, v := range list {
		texts = flatten(texts, v)
	}
	return texts
}

// scanValue calls page with each reply of SSCAN, HSCAN or ZSCAN.
func (r *reader) scanValue(name string, page func(elements []any)) {
	for cursor := "0"; ; {
		reply := r.ask(name, r.key, cursor, "COUNT", pageElements)
		page(asList(element(reply, 1)))
		cursor = asText(element(reply, 0))
		if cursor == "0" || cursor == "" {
			return
		}
	}
}

func readSet(r *reader) content {
	var members digestSet
	r.scanValue("SSCAN", func(page []any) {
		for _, member := range page {
			members.add(asText(member))
		}
	})
	return content{read: true, value: members.sum()}
}

func readZSet(r *reader) content {
	var members digestSet
	r.scanValue("ZSCAN", func(page []any) {
		for pair := range slices.Chunk(page, 2) {
			score, _ := strconv.ParseFloat(asText(element(pair, 1)), 64) // servers print different numbers of digits
			if score == 0 {
				score = 0 // turn -0 into 0: only some encodings keep the sign
			}
			members.add(asText(pair[0]), strconv.FormatUint(math.Float64bits(score), 16))
		}
	})
	return content{read: true, value: members.sum()}
}

func readHash(r *reader) content {
	var fields, deadlines digestSet
	r.scanValue("HSCAN", func(page []any) {
		var names []any
		for pair := range slices.Chunk(page, 2) {
			fields.add(asText(pair[0]), asText(element(pair, 1)))
			names = append(names, pair[0])
		}
		if !r.fieldDeadlines || len(names) == 0 {
			return
		}
		reply := r.ask(append(command{"HPEXPIRETIME", r.key, "FIELDS", len(names)}, names...)...)
		for i, name := range names {
			if at := element(reply, i); asInt(at) > 0 {
				deadlines.add(asText(name), asText(at))
			}
		}
	})
	return content{read: true, value: fields.sum(), fieldDeadlines: deadlines.sum()}
}

// readStream reads the entries, the last id, and the groups with their consumers and pending entries. It leaves out the times and counters
// that XINFO shows only for information: they differ between versions, and even between a master and its replica.
func readStream(r *reader) content {
	c := content{read: true, value: digestOf(asText(mapValue(r.ask("XINFO", "STREAM", r.key), "last-generated-id")))}
	eachByID(func(from string) any { return r.ask("XRANGE", r.key, from, "+", "COUNT", pageElements) },
		func(entry any) { c.value += digestOf(flatten(nil, entry)...) })
	for _, group := range asList(r.ask("XINFO", "GROUPS", r.key)) {
		name := asText(mapValue(group, "name"))
		c.groups += digestOf("group", name, asText(mapValue(group, "last-delivered-id")))
		for _, consumer := range asList(r.ask("XINFO", "CONSUMERS", r.key, name)) {
			c.consumers.add(name, asText(mapValue(consumer, "name")))
		}
		eachByID(func(from string) any { return r.ask("XPENDING", r.key, name, from, "+", pageElements) },
			func(p any) { // id, consumer, idle time, deliveries
				c.groups += digestOf("pending", name, asText(element(p, 0)), asText(element(p, 1)))
				c.deliveries += digestOf(name, asText(element(p, 0)), asText(element(p, 3)))
			})
	}
	return c
}

// eachByID visits arrays that begin with a stream id. page returns up to pageElements of them, starting at the given id.
func eachByID(page func(from string) any, visit func(entry any)) {
	for from := "-"; from != ""; {
		entries := asList(page(from))
		for _, entry := range entries {
			visit(entry)
		}
		if len(entries) < pageElements {
			return
		}
		from = nextID(asText(element(entries[len(entries)-1], 0)))
	}
}

// nextID returns the id that follows id, or an empty string if there is none. Servers before 6.2 have no exclusive ranges.
func nextID(id string) string {
	var ms, seq uint64
	if _, err := fmt.Sscanf(id, "%d-%d", &ms, &seq); err != nil || ms == math.MaxUint64 && seq == math.MaxUint64 {
		return ""
	}
	seq++
	if seq == 0 {
		ms++
	}
	return fmt.Sprintf("%d-%d", ms, seq)
}
