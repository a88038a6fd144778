package policy

// typeImports is allowedImports for the data types that Redis has as modules, and for their seam.
func typeImports() map[string][]string {
	const types = "fsm/internal/types/"
	const json, search = types + "json", types + "search"
	values := func(more ...string) []string { // these know neither keys nor commands
		return append(more, "fsm/internal/module", "fsm/internal/paged", "fsm/elementary", "fsm/value", "fsm/value/*", "fsm/wire", "snapshot")
	}
	commands := func(more ...string) []string {
		return values(append(more, "fsm/internal/call", "fsm/internal/datatype", "fsm/command", "fsm/keyspace", "fsm/reply")...)
	}
	// A type's package may also use the packages below it.
	dataType := func(name string, more ...string) []string {
		return componentImports(commands(append(more, types+name+"/*")...)...)
	}
	return map[string][]string{
		"fsm/internal/paged":    {"fsm/internal/module", "fsm/value", "fsm/wire", "snapshot"},
		"fsm/internal/module":   {"fsm/value", "snapshot"},
		"fsm/internal/datatype": commands("fsm/parameter"),

		types + "bloom":       dataType("bloom", "fsm/internal/murmur"),
		types + "cuckoo":      dataType("cuckoo", "fsm/internal/murmur"),
		types + "cms":         dataType("cms", "fsm/internal/murmur"),
		types + "topk":        dataType("topk", "fsm/internal/murmur"),
		types + "tdigest":     dataType("tdigest"),
		types + "timeseries":  dataType("timeseries"),
		types + "vectorset":   dataType("vectorset", search+"/vector", search+"/vector/kernel"),
		types + "suggestions": dataType("suggestions", "fsm/internal/lettercase"),

		types + "vectorset/filter":     values(),
		types + "timeseries/chunk":     values(),
		types + "timeseries/aggregate": values(types+"timeseries/chunk", "fsm/command"),

		json:               dataType("json"),
		json + "/document": values(),
		json + "/jsonpath": values(json + "/document"),

		search + "/foreign": values(search+"/schema", search+"/lexicon", "fsm/command"),

		search + "/vector":        values(search + "/vector/kernel"),
		search + "/vector/kernel": nil,

		search + "/quota":          nil,
		search + "/text":           values("fsm/internal/lettercase", search+"/text/*"),
		search + "/text/chinese":   nil,
		search + "/text/metaphone": nil,
		search + "/shape":          values("fsm/internal/lettercase"),
		search + "/lexicon":        values(),
		search + "/posting":        values(),
		search + "/schema": values(search+"/text", search+"/vector", search+"/expr", search+"/quota", search+"/shape", search+"/lexicon",
			json+"/jsonpath"),
		search + "/query": values(search+"/text", search+"/vector", search+"/expr", search+"/schema", search+"/shape", "fsm/geo"),
		search + "/index": commands(search+"/*", json+"/*", "fsm/geo", "fsm/slots"),

		search + "/expr":      values(search+"/text", "fsm/geo"),
		search + "/highlight": {search + "/text"},
		search + "/pipeline":  values(search+"/expr", search+"/schema", search+"/text", "fsm/random"),
		search + "/request":   commands(search+"/*", json+"/*"),

		search + "/catalog": commands(search+"/*", "fsm/slots"),
		search:              componentImports(commands(search + "/*")...),
	}
}
