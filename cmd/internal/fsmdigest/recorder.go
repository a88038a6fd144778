package main

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/zeebo/xxh3"
)

// A topic is a kind of observation. Each topic has its own digest.
type topic int

const (
	topicItems     topic = iota // the entries that are applied, whose bytes come from functions of fsm
	topicReplies                // replies to items, reads and waiting commands
	topicSnapshots              // snapshots, exports, and the results of loading them with a Loader
	topicReplicas               // the stream for Redis replicas
	topicFeed                   // the change feed, and its pages
	topicMoves                  // the items and the progress of slot moves
	topicCalls                  // everything else that a machine tells its node
	topicOrder                  // how the observations of the other topics are interleaved
	topicCount
)

func (t topic) String() string {
	return [topicCount]string{"items", "replies", "snapshots", "replicas", "feed", "moves", "calls", "order"}[t]
}

// digests holds a digest for each topic. The digest of a topic without observations is 0.
type digests [topicCount]uint64

// add folds the digests of the next episode into d.
func (d *digests) add(next digests) {
	for t, sum := range next {
		if sum != 0 {
			d[t] = xxh3.HashSeed(binary.BigEndian.AppendUint64(nil, sum), d[t])
		}
	}
}

func (d digests) String() string {
	var words []string
	for t, sum := range d {
		words = append(words, fmt.Sprintf("%v=%016x", topic(t), sum))
	}
	return strings.Join(words, " ")
}

// A recorder collects the observations of one episode.
type recorder struct {
	entries span // of the episode
	entry   int  // the number of the latest entry
	hashes  [topicCount]*xxh3.Hasher

	shown span // the entries whose observations are printed
	out   *bufio.Writer
	line  []byte // reused for each observation
}

func newRecorder(entries, shown span, out *bufio.Writer) *recorder {
	return &recorder{entries: entries, entry: entries.first - 1, shown: shown, out: out}
}

// nextEntry counts an entry. An episode may apply a few entries more than its span contains. They all get the last number of the span.
func (r *recorder) nextEntry() { r.entry = min(r.entry+1, r.entries.last) }

// record adds an observation of a group's machine. Values of types that appendValue does not list must be encodable as JSON.
func (r *recorder) record(t topic, group int, label string, values ...any) {
	entry := max(r.entry, r.entries.first)
	r.line = strconv.AppendInt(r.line[:0], int64(entry), 10)
	r.line = append(r.line, ' ', 'g', byte('0'+group), ' ')
	r.line = append(r.line, t.String()...)
	r.line = append(r.line, ' ')
	r.hash(topicOrder, r.line)

	r.line = append(r.line, label...)
	head := len(r.line)
	for _, v := range values {
		r.line = appendValue(r.line, v, appendCounted)
	}
	r.hash(t, r.line)

	if r.shown.contains(entry) {
		r.line = r.line[:head]
		for _, v := range values {
			r.line = appendValue(r.line, v, appendQuoted)
		}
		_, _ = fmt.Fprintf(r.out, "%s\n", r.line) // Flush reports an error
	}
}

func (r *recorder) hash(t topic, b []byte) {
	if r.hashes[t] == nil {
		r.hashes[t] = xxh3.New()
	}
	_, _ = r.hashes[t].Write(b) // cannot fail
}

// digests returns the digests of all observations so far.
func (r *recorder) digests() (d digests) {
	for t, h := range r.hashes {
		if h != nil {
			d[t] = h.Sum64()
		}
	}
	return d
}

// appendValue appends a space and a value to a line. appendBytes encodes the strings.
func appendValue(line []byte, value any, appendBytes func(line, b []byte) []byte) []byte {
	line = append(line, ' ')
	switch v := value.(type) {
	case nil:
		return append(line, "nil"...)
	case bool:
		return strconv.AppendBool(line, v)
	case int:
		return strconv.AppendInt(line, int64(v), 10)
	case int64:
		return strconv.AppendInt(line, v, 10)
	case uint64:
		return strconv.AppendUint(line, v, 10)
	case string:
		return appendBytes(line, []byte(v))
	case []byte:
		return appendBytes(line, v)
	case [][]byte:
		line = append(line, '[')
		for _, b := range v {
			line = appendBytes(line, b)
		}
		return append(line, ']')
	case error:
		return appendBytes(line, []byte(v.Error()))
	}
	encoded, err := json.Marshal(value)
	must(err)
	return append(line, encoded...)
}

// appendCounted appends a string with a length prefix. Digests use this encoding, because it is much faster than quoting.
func appendCounted(line, b []byte) []byte {
	line = binary.AppendUvarint(line, uint64(len(b)))
	return append(line, b...)
}

// appendQuoted appends a string in a readable form, for -show.
func appendQuoted(line, b []byte) []byte { return strconv.AppendQuoteToASCII(line, string(b)) }
