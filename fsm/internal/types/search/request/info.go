package request

import (
	"encoding/binary"
	"math"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/index"
	"github.com/redraftdb/redraft/fsm/internal/types/search/pipeline"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
	"github.com/redraftdb/redraft/fsm/internal/types/search/vector"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/wire"
)

// info is the job of FT.INFO. The reply has Redis' names in Redis' order, because clients read it by position. The figures about
// structures that redraft does not have are 0.
type info struct {
	budget   *pipeline.Budget
	def      *schema.Definition
	stats    index.Stats
	progress float64 // indexing progress, from 0 to 1, of the group that is furthest behind

	complete bool // the feature level has all of Redis' names, and the figures of the fields
	fields   fieldFigures
}

// counters returns the figures that add up over groups, in the order in which a partial result encodes them.
func (n *info) counters() []*int64 {
	s := &n.stats
	return []*int64{&s.Documents, &s.Terms, &s.Records, &s.InvertedBytes, &s.VectorBytes, &s.DocumentBytes, &s.Failures, &s.IDs, &s.Positions}
}

func (n *info) gather(ctx *call.Context, t Target, _ bool) error {
	n.def = t.Index.Definition()
	n.stats = t.Index.Stats(ctx)
	n.progress = t.Progress
	if n.complete {
		n.fields = t.Index.FieldStats(ctx)
	}
	for _, arg := range n.def.Args() {
		ctx.Spend(call.WorkCopy + int64(len(arg)/call.BytesPerUnit))
	}
	return nil
}

func (n *info) appendPartial(dst []byte) []byte {
	dst = binary.LittleEndian.AppendUint64(appendList(dst, n.def.Args()), math.Float64bits(n.progress))
	for _, counter := range n.counters() {
		dst = binary.AppendUvarint(dst, uint64(*counter))
	}
	dst = wire.AppendBytes(wire.AppendBytes(dst, n.stats.LastError), n.stats.LastErrorKey)
	if n.complete {
		dst = n.fields.append(dst)
	}
	return dst
}

func (n *info) readPartial(r *wire.Reader) error {
	args, err := readList[[]byte](r, n.budget)
	if err != nil {
		return err
	}
	def, err := schema.Parse(args)
	progress := math.Float64frombits(r.Uint64())
	if err != nil || math.IsNaN(progress) || progress < 0 || progress > 1 {
		return pipeline.ErrDamaged
	}
	if n.def == nil || progress < n.progress {
		n.progress = progress
	}
	if n.def == nil || len(def.Fields) < len(n.def.Fields) { // if an FT.ALTER has not reached all groups, report the older definition
		n.def = def
	}
	for _, counter := range n.counters() {
		addend := r.Uvarint()
		if addend > uint64(math.MaxInt64-*counter) {
			return pipeline.ErrDamaged
		}
		*counter += int64(addend)
	}
	// Failures in different groups cannot be ordered by time, so the one with the greatest key counts as the last.
	problem := string(r.Bytes())
	key := string(r.Bytes())
	if problem != "" && key >= n.stats.LastErrorKey {
		n.stats.LastError = problem
		n.stats.LastErrorKey = key
	}
	if n.complete {
		return n.fields.add(r)
	}
	return nil
}

func (n *info) answer(out reply.Sink) error {
	def := n.def
	if def == nil || (n.complete && len(n.fields) < len(def.Fields)) {
		return pipeline.ErrDamaged
	}
	var r report
	r.word("index_name", def.Name)
	r.words("index_options", setFlags([]flag{{"NOFREQS", def.NoFrequencies}, {"NOFIELDS", def.NoFields}, {"NOOFFSETS", def.NoOffsets},
		{"NOHL", def.NoHighlight}, {"MAXTEXTFIELDS", def.MaxTextFields}}))
	r.add("index_definition", n.writeDefinition)
	r.add("attributes", func(out reply.Sink) {
		out.Array(len(def.Fields))
		for i := range def.Fields {
			writeField(out, &def.Fields[i])
		}
	})
	n.addFigures(&r)
	if n.complete {
		addUsage(&r)
	}
	if def.CustomStopWords {
		r.words("stopwords_list", def.StopWords)
	}
	if n.complete {
		r.add("dialect_stats", zeros("dialect_1", "dialect_2", "dialect_3", "dialect_4").write)
	}
	r.add("Index Errors", n.writeErrors)
	if n.complete {
		r.add("field statistics", func(out reply.Sink) { n.fields.write(out, def) })
		r.add("create_arguments", n.writeArguments)
	}
	r.write(out)
	return nil
}

func (n *info) addFigures(r *report) {
	const mb = 1 << 20
	s, indexing := n.stats, int64(0)
	if n.progress < 1 {
		indexing = 1
	}
	absent := func(names ...string) {
		for _, name := range names {
			if n.complete {
				r.number(name, 0)
			}
		}
	}
	r.integer("num_docs", s.Documents)
	r.integer("max_doc_id", s.IDs)
	r.integer("num_terms", s.Terms)
	r.integer("num_records", s.Records)
	r.number("inverted_sz_mb", float64(s.InvertedBytes)/mb)
	r.number("vector_index_sz_mb", float64(s.VectorBytes)/mb)
	if n.complete {
		r.integer("total_inverted_index_blocks", s.Terms) // each term has at least one
	}
	r.number("offset_vectors_sz_mb", 0) // positions and keys are stored in the documents, and counted there
	r.number("doc_table_size_mb", float64(s.DocumentBytes)/mb)
	absent("sortable_values_size_mb")
	r.number("key_table_size_mb", 0)
	absent("tag_overhead_sz_mb", "text_overhead_sz_mb")
	r.number("total_index_memory_sz_mb", float64(s.InvertedBytes+s.VectorBytes+s.DocumentBytes)/mb)
	if n.complete {
		r.number("geoshapes_sz_mb", n.fields.bytesOf(n.def, schema.Shape)/mb)
	}
	r.number("records_per_doc_avg", float64(s.Records)/float64(max(1, s.Documents)))
	r.number("bytes_per_record_avg", float64(s.InvertedBytes)/float64(max(1, s.Records)))
	r.number("offsets_per_term_avg", float64(s.Positions)/float64(max(1, s.Records)))
	r.number("offset_bits_per_record_avg", 0)
	r.integer("hash_indexing_failures", s.Failures)
	absent("total_indexing_time")
	r.integer("indexing", indexing)
	r.number("percent_indexed", n.progress)
}

// addUsage adds the figures about uses, garbage collection and cursors. The replicated state has none of them.
func addUsage(r *report) {
	r.integer("number_of_uses", 0)
	r.integer("cleaning", 0)
	var collector report
	for _, name := range [...]string{"bytes_collected", "total_ms_run", "total_cycles", "average_cycle_time_ms", "last_run_time_ms",
		"gc_numeric_trees_missed", "gc_blocks_denied"} {
		collector.number(name, 0)
	}
	r.add("gc_stats", collector.write)
	r.add("cursor_stats", zeros("global_idle", "global_total", "index_capacity", "index_total").write)
}

func zeros(names ...string) *report {
	var r report
	for _, name := range names {
		r.integer(name, 0)
	}
	return &r
}

// writeArguments writes the arguments of FT.CREATE after the name. Redis has no such item, and hides some options. They spell
// out the analysis, so that they give the same index in a cluster with any defaults.
func (n *info) writeArguments(out reply.Sink) {
	def := *n.def
	def.Analysis = schema.RedisAnalysis() // so that Args leaves it out
	analysis, args := n.def.Analysis.Options(), def.Args()[1:]
	out.Array(len(analysis) + len(args))
	for _, word := range analysis {
		out.Text(word)
	}
	for _, arg := range args {
		out.Bulk(arg)
	}
}

func (n *info) writeErrors(out reply.Sink) {
	r := errorReport(n.stats.Failures, n.stats.LastError, n.stats.LastErrorKey)
	r.word("background indexing status", "OK")
	r.write(out)
}

func (n *info) writeDefinition(out reply.Sink) {
	var r report
	optional := func(name, s string) {
		if s != "" {
			r.word(name, s)
		}
	}
	def, keyType := n.def, "HASH"
	if def.OnJSON {
		keyType = "JSON"
	}
	r.word("key_type", keyType)
	r.words("prefixes", def.Prefixes)
	optional("filter", def.Filter)
	if def.Language != text.Language(0) {
		r.word("default_language", def.Language.String())
	}
	optional("language_field", def.LanguageField.Identifier)
	r.number("default_score", def.Score)
	optional("score_field", def.ScoreField.Identifier)
	optional("payload_field", def.PayloadField.Identifier)
	r.word("indexes_all", "false")
	r.write(out)
}

// writeField describes a field. In RESP2, the field's flags follow the name-value pairs in the same array.
func writeField(out reply.Sink, f *schema.Field) {
	var r report
	r.word("identifier", f.Identifier)
	r.word("attribute", f.Name)
	r.word("type", f.Kind.String())
	switch f.Kind {
	case schema.Text:
		r.number("WEIGHT", f.Weight)
	case schema.Tag:
		r.word("SEPARATOR", strings.TrimSuffix(string([]byte{f.Separator}), "\x00"))
	case schema.Shape:
		r.word("coord_system", f.SystemName())
	case schema.Vector:
		addVectorOptions(&r, f.Vector)
	}
	flags := setFlags([]flag{{"CASESENSITIVE", f.CaseSensitive}, {"SORTABLE", f.Sortable},
		{"UNF", f.Unnormalized || (f.Sortable && f.Kind == schema.Numeric)}, {"NOSTEM", f.NoStem}, {"NOINDEX", f.NoIndex},
		{"WITHSUFFIXTRIE", f.WithSuffixTrie}, {"INDEXEMPTY", f.IndexEmpty}, {"INDEXMISSING", f.IndexMissing}})
	if out.RESP3() {
		r.words("flags", flags)
		r.write(out)
		return
	}
	out.Array(2*len(r) + len(flags))
	r.writeItems(out)
	for _, name := range flags {
		out.Status(name)
	}
}

// addVectorOptions describes a VECTOR field. Options that Redis does not show are included if they differ from their defaults,
// because an import needs them.
func addVectorOptions(r *report, o vector.Options) {
	r.word("algorithm", o.Algorithm.String())
	r.word("data_type", o.Element.String())
	r.integer("dim", int64(o.Dim))
	r.word("distance_metric", o.Metric.String())
	switch o.Algorithm {
	case vector.Vamana:
		compression := "NO_COMPRESSION"
		if o.Compressed {
			compression = "GlobalSQ8" // Redis' name for 8 bits per element
		}
		r.integer("graph_max_degree", int64(o.M))
		r.integer("construction_window_size", int64(o.EFConstruction))
		r.word("compression", compression)
		if o.EFRuntime != vector.DefaultEFRuntime {
			r.integer("search_window_size", int64(o.EFRuntime))
		}
	case vector.HNSW:
		r.integer("M", int64(o.M))
		r.integer("ef_construction", int64(o.EFConstruction))
		r.integer("ef_runtime", int64(o.EFRuntime))
	}
	if o.Algorithm != vector.Flat && o.Epsilon != vector.DefaultEpsilon {
		r.number("epsilon", o.Epsilon)
	}
}

type flag struct {
	name string
	set  bool
}

// setFlags returns the names of the flags that are set.
func setFlags(flags []flag) (names []string) {
	for _, f := range flags {
		if f.set {
			names = append(names, f.name)
		}
	}
	return names
}
