package transfer

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strconv"
)

// Values are read with the commands that applications use, and not with DUMP. So the encoding does not matter, and a comparison also finds
// a payload that RESTORE has misread. Only values of some module types are read with DUMP (modules.go).

// pageElements is the number of elements that one command reads, so that no server is blocked for long.
const pageElements = 512

// A content holds the digests of a key's value. It is the zero value if the key changed while it was being read.
type content struct {
	read           bool
	value          uint64
	fieldDeadlines uint64
	groups         uint64 // the consumer groups of a stream
	rules          uint64 // the compaction rules of a time series

	// estimates is the part of a sketch that depends on random numbers, or on when the sketch was read. A replica's estimates differ from
	// those of its master, so CompareLive ignores them.
	estimates uint64

	// A server does not tell its replicas that a consumer has read its pending entries again, or that a consumer was created by a read that
	// found nothing. So delivery counts and consumer names have separate digests, and Compare can tolerate such differences.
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
	return moduleReader(typ)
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
	// Skip bytes 8 to 15. PFCOUNT caches its result there, so they depend on which server has run it.
	if len(text) >= 16 && (text[:8] == dense || text[:8] == sparse) {
		return content{read: true, value: digestOf(text[:8], text[16:])}
	}
	return content{read: true, value: digestOf(text)}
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

// flatten appends the strings in a reply to texts, at any depth. Each array is preceded by its length.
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

// scanValue runs the named command (SSCAN, HSCAN or ZSCAN) over the whole key, and calls visitPage with the elements of each reply.
func (r *reader) scanValue(name string, visitPage func(elements []any)) {
	for cursor := "0"; ; {
		reply := r.ask(name, r.key, cursor, "COUNT", pageElements)
		visitPage(asList(element(reply, 1)))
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
			score, _ := strconv.ParseFloat(asText(element(pair, 1)), 64) // compare as numbers: servers print scores with different precision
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
			names = append(names, pair[0])
		}
		var reply any
		if r.fieldDeadlines && len(names) > 0 {
			reply = r.ask(append(command{"HPEXPIRETIME", r.key, "FIELDS", len(names)}, names...)...)
		}
		for i, name := range names {
			const gone = -2
			at := asInt(element(reply, i))
			expires := at == gone || (at > 0 && at <= r.horizon)
			if r.horizon != 0 && expires {
				continue
			}
			fields.add(asText(name), asText(element(page, 2*i+1)))
			if at > 0 {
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

// eachByID pages through replies such as those of XRANGE and XPENDING, and calls visit for each element, which is an array that begins with
// a stream id. readPage returns up to pageElements elements, starting at the given id.
func eachByID(readPage func(from string) any, visit func(entry any)) {
	for from := "-"; from != ""; {
		entries := asList(readPage(from))
		for _, entry := range entries {
			visit(entry)
		}
		if len(entries) < pageElements {
			return
		}
		from = nextID(asText(element(entries[len(entries)-1], 0)))
	}
}

// nextID returns the id that follows id, or an empty string if there is none. It is needed because Redis has no exclusive ranges before
// 6.2.
func nextID(id string) string {
	var ms, seq uint64
	if _, err := fmt.Sscanf(id, "%d-%d", &ms, &seq); err != nil || (ms == math.MaxUint64 && seq == math.MaxUint64) {
		return ""
	}
	seq++
	if seq == 0 {
		ms++
	}
	return fmt.Sprintf("%d-%d", ms, seq)
}
