package timeseries

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"strconv"

	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/aggregate"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/chunk"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/wire"
)

// A result is what a query returns for a series, or for a group of GROUPBY.
type result struct {
	key     string
	labels  []label
	samples []chunk.Sample
	sources []string // the keys of a group's series
}

// encodeResults returns the results of one group of a sharded cluster, for the node that merges them.
func encodeResults(results []result) (b []byte) {
	for _, r := range results {
		b = wire.AppendBytes(b, r.key)
		b = binary.AppendUvarint(b, uint64(len(r.labels)))
		for _, l := range r.labels {
			b = wire.AppendBytes(wire.AppendBytes(b, l.name), l.value)
		}
		b = binary.AppendUvarint(b, uint64(len(r.samples)))
		for _, s := range r.samples {
			b = binary.AppendUvarint(b, uint64(s.Time))
			b = binary.LittleEndian.AppendUint64(b, chunk.Bits(s.Value))
		}
	}
	return b
}

// decodeResults appends the results that encodeResults has encoded.
func decodeResults(results []result, b []byte) (_ []result, ok bool) {
	in := wire.NewReader(b)
	for in.Len() > 0 && !in.Failed() {
		r := result{key: string(in.Bytes())}
		for n := in.Uvarint(); n > 0 && !in.Failed(); n-- {
			r.labels = append(r.labels, newLabel(in.Bytes(), in.Bytes()))
		}
		r.samples = make([]chunk.Sample, min(in.Uvarint(), uint64(len(b))/8))
		for i := range r.samples {
			r.samples[i] = chunk.Sample{Time: int64(in.Uvarint()), Value: math.Float64frombits(in.Uint64())}
		}
		results = append(results, r)
	}
	return results, in.Done()
}

// write writes the reply to a query.
func (q *query) write(out reply.Sink, results []result) {
	if q.form == onlyKey {
		out.Set(len(results))
		for _, r := range results {
			out.Text(r.key)
		}
		return
	}
	writeEntries(out, len(results))
	for _, r := range results {
		switch {
		case q.form == lastSample:
			writeEntry(out, r.key, 2)
			q.writeLabels(out, r.labels)
			writeLast(out, r.samples)
			continue
		case !out.RESP3():
			writeEntry(out, r.key, 2)
			q.writeLabels(out, r.labels)
		case q.reducer == aggregate.None:
			writeEntry(out, r.key, 3)
			q.writeLabels(out, r.labels)
			writeList(out, "aggregators", slices.DeleteFunc([]string{q.Kind.Lower()}, func(name string) bool { return name == "" }))
		default:
			writeEntry(out, r.key, 4)
			if q.withLabels {
				r.labels = r.labels[:1] // the others have their own elements
			}
			q.writeLabels(out, r.labels)
			writeList(out, "reducers", []string{q.reducer.Lower()})
			writeList(out, "sources", r.sources)
		}
		writeSamples(out, r.samples)
	}
}

// writeEntries announces n entries, each of which has a name and values. In RESP3 they are a map, and in RESP2 an array of arrays.
func writeEntries(out reply.Sink, n int) {
	if out.RESP3() {
		out.Map(n)
	} else {
		out.Array(n)
	}
}

// writeEntry writes the name of an entry, and announces its values.
func writeEntry(out reply.Sink, name string, values int) {
	if !out.RESP3() {
		out.Array(1 + values)
	}
	out.Text(name)
	if out.RESP3() && values > 1 {
		out.Array(values)
	}
}

// writeList writes a map with one list.
func writeList(out reply.Sink, name string, list []string) {
	out.Map(1)
	out.Text(name)
	out.Array(len(list))
	for _, element := range list {
		out.Text(element)
	}
}

// writeLabels writes the labels that the query asks for.
func (q *query) writeLabels(out reply.Sink, labels []label) {
	if q.withLabels {
		writeLabels(out, labels)
		return
	}
	writeEntries(out, len(q.selected))
	for _, name := range q.selected {
		at := slices.IndexFunc(labels, func(l label) bool { return l.name == name })
		if at < 0 || q.Legacy {
			at = slices.IndexFunc(labels, func(l label) bool { return equalFold(l.name, name) })
		}
		if at >= 0 {
			writeEntry(out, labels[at].name, 1)
			out.Text(labels[at].value)
		} else {
			writeEntry(out, name, 1)
			out.Null()
		}
	}
}

func writeLabels(out reply.Sink, labels []label) {
	writeEntries(out, len(labels))
	for _, l := range labels {
		writeEntry(out, l.name, 1)
		out.Text(l.value)
	}
}

func writeRules(out reply.Sink, rules []rule) {
	writeEntries(out, len(rules))
	for _, r := range rules {
		writeEntry(out, r.dest, 3)
		out.Int(r.buckets.Duration)
		out.Status(r.open.Kind().String())
		out.Int(r.buckets.Align)
	}
}

// writeChunks describes the chunks for TS.INFO DEBUG. As in Redis, the size of a chunk includes the room that it may still fill.
func writeChunks(out reply.Sink, s *series) {
	out.Array(s.samples.ChunkCount())
	for c := range s.samples.Chunks(0) {
		start, end, size := c.First().Time, c.Last().Time, max(c.Size(), s.chunkSize)
		perSample := float32(size) / float32(max(1, c.Len()))
		if c.Len() == 0 {
			start, end, perSample = -1, -1, 0
		}
		out.Map(5)
		out.Status("startTimestamp")
		out.Int(start)
		out.Status("endTimestamp")
		out.Int(end)
		out.Status("samples")
		out.Int(int64(c.Len()))
		out.Status("size")
		out.Int(int64(size))
		out.Status("bytesPerSample")
		out.Double(float64(perSample))
	}
}

// writeLast writes the only sample of a list, or an empty array.
func writeLast(out reply.Sink, samples []chunk.Sample) {
	if len(samples) == 0 {
		out.Array(0)
	} else {
		writeSample(out, samples[0])
	}
}

func writeSamples(out reply.Sink, samples []chunk.Sample) {
	out.Array(len(samples))
	for _, s := range samples {
		writeSample(out, s)
	}
}

func writeSample(out reply.Sink, s chunk.Sample) {
	out.Array(2)
	out.Int(s.Time)
	if out.RESP3() {
		out.Double(math.Float64frombits(chunk.Bits(s.Value)))
	} else {
		out.Status(formatValue(s.Value))
	}
}

// formatValue returns a value as Redis writes it in RESP2, with the fewest digits that identify it.
func formatValue(v float64) string {
	switch {
	case math.IsNaN(v):
		return "NaN"
	case math.IsInf(v, 1):
		return "Infinity"
	case math.IsInf(v, -1):
		return "-Infinity"
	}
	var buffer [32]byte
	if size := math.Abs(v); size == 0 || (1 <= size && size < 1e16) {
		return string(strconv.AppendFloat(buffer[:0], v, 'f', -1, 64))
	}
	digits, exponent, _ := bytes.Cut(strconv.AppendFloat(buffer[:0], v, 'E', -1, 64), []byte("E"))
	power, _ := strconv.Atoi(string(exponent))
	return string(digits) + "E" + strconv.Itoa(power)
}
