package transfer

import (
	"math"
	"strconv"

	"github.com/redraftdb/redraft/cmd/redraft/internal/rdbkeys"
)

// This file reads the values of module types for a comparison.

// moduleReader returns the function that reads values of a module type, or nil if redraft does not have the type. Most types are compared
// by their payloads. The exceptions are those whose payloads can differ between two servers that have received the same commands.
func moduleReader(typ string) func(r *reader) content {
	if !rdbkeys.HasModuleType(typ) {
		return nil
	}
	switch typ {
	case seriesType:
		return readSeries
	case "vectorset":
		return readVectorSet
	case "TopK-TYPE":
		return readTopK
	case "TDIS-TYPE":
		return readTDigest
	}
	return readPayload
}

// readPayload reads a value of any module type. Servers compress payloads and print numbers differently, so it re-encodes the payload in a
// canonical form first.
func readPayload(r *reader) content {
	payload := r.ask("DUMP", r.key)
	return content{read: payload != nil, value: digestOf(string(rdbkeys.Canonical([]byte(asText(payload)))))}
}

// readTopK reads a top-k sketch. Its counters decay at random, so they are estimates.
func readTopK(r *reader) content {
	c := readPayload(r)
	info := r.ask("TOPK.INFO", r.key)
	c.estimates = c.value
	c.value = digestOf(numberTexts(mapValue(info, "k"), mapValue(info, "width"), mapValue(info, "depth"), mapValue(info, "decay"))...)
	return c
}

// readTDigest reads a t-digest. Redis compresses it whenever it is read, so its centroids are estimates.
func readTDigest(r *reader) content {
	c := readPayload(r)
	replies := r.askAll(command{"TDIGEST.INFO", r.key}, command{"TDIGEST.MIN", r.key}, command{"TDIGEST.MAX", r.key})
	c.estimates = c.value
	c.value = digestOf(numberTexts(mapValue(replies[0], "Compression"), mapValue(replies[0], "Observations"), replies[1], replies[2])...)
	return c
}

// readSeries reads the settings, the labels, the rules and the samples of a time series. It leaves out how they are divided into chunks.
func readSeries(r *reader) content {
	info := r.ask("TS.INFO", r.key)
	var labels, rules digestSet
	for _, label := range asList(mapValue(info, "labels")) {
		labels.add(flatten(nil, label)...)
	}
	for _, rule := range rulesIn(info) {
		rules.add(flatten(nil, []any(rule.create(r.key)))...)
	}
	settings := numberTexts(mapValue(info, "retentionTime"), mapValue(info, "ignoreMaxTimeDiff"), mapValue(info, "ignoreMaxValDiff"))
	c := content{read: true, value: digestOf(append(settings, asText(mapValue(info, "duplicatePolicy")))...) + labels.sum(), rules: rules.sum()}

	for from := int64(0); ; {
		samples := asList(r.ask("TS.RANGE", r.key, from, "+", "COUNT", pageElements))
		for _, sample := range samples {
			c.value += digestOf(asText(element(sample, 0)), numberText(element(sample, 1), 64))
			from = asInt(element(sample, 0)) + 1
		}
		if len(samples) < pageElements || from < 0 { // the highest timestamp has overflowed
			return c
		}
	}
}

// readVectorSet reads the elements of a vector set, with their vectors and attributes. It leaves out the graph.
func readVectorSet(r *reader) content {
	info := r.ask("VINFO", r.key)
	c := content{read: info != nil, value: digestOf(asText(mapValue(info, "quant-type")), asText(mapValue(info, "vector-dim")))}
	r.eachVectorPage(asInt(mapValue(info, "size")), func(names []any) {
		var commands []command
		for _, name := range names {
			commands = append(commands, command{"VEMB", r.key, name, "RAW"}, command{"VGETATTR", r.key, name})
		}
		replies := r.askAll(commands...)
		for i, name := range names {
			raw := replies[2*i] // the kind of quantization, the components, the norm, and for Q8 the range
			c.value += digestOf(asText(name), asText(element(raw, 1)), numberText(element(raw, 2), 32), numberText(element(raw, 3), 32),
				asText(replies[2*i+1]))
		}
	})
	return c
}

// pageVectors is like pageElements, but for vectors, which are much larger than other elements.
const pageVectors = 64

// eachVectorPage calls visitPage with the names of the elements of a vector set, which has the given size.
func (r *reader) eachVectorPage(size int64, visitPage func(names []any)) {
	if !r.hasVectorRange { // before Redis 8.4, only this command lists the elements
		for names := asList(r.ask("VRANDMEMBER", r.key, size)); len(names) > 0; names = names[min(len(names), pageVectors):] {
			visitPage(names[:min(len(names), pageVectors)])
		}
		return
	}
	for from := "-"; ; {
		names := asList(r.ask("VRANGE", r.key, from, "+", pageVectors))
		if len(names) == 0 {
			return
		}
		visitPage(names)
		from = "(" + asText(names[len(names)-1])
	}
}

// numberText returns a number of 32 or 64 bits in a form that does not depend on how a server prints it. A null counts as 0.
func numberText(value any, bits int) string {
	f, _ := strconv.ParseFloat(asText(value), bits)
	if math.IsNaN(f) || asText(value) == "-nan" {
		return "nan"
	}
	return strconv.FormatFloat(f, 'g', -1, bits)
}

func numberTexts(values ...any) (texts []string) {
	for _, value := range values {
		texts = append(texts, numberText(value, 64))
	}
	return texts
}
