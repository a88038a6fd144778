package policy

// typeImports is allowedImports for the data types that Redis has as modules, and for their seam.
func typeImports() map[string][]string {
	const json, search = "fsm/internal/types/json", "fsm/internal/types/search"
	values := func(more ...string) []string { // these know neither keys nor commands
		return append(more, "fsm/internal/module", "fsm/elementary", "fsm/value", "fsm/value/*", "fsm/wire", "snapshot")
	}
	commands := func(more ...string) []string {
		return values(append(more, "fsm/internal/call", "fsm/internal/datatype", "fsm/command", "fsm/keyspace", "fsm/reply")...)
	}
	return map[string][]string{
		"fsm/internal/module":   {"fsm/value", "snapshot"},
		"fsm/internal/datatype": commands(),

		"fsm/internal/types/bloom": commands("fsm/internal/murmur"),

		json:               commands(json + "/*"),
		json + "/document": values(),
		json + "/jsonpath": values(json + "/document"),

		search + "/foreign": values(search+"/schema", "fsm/command"),

		search + "/paged":         nil,
		search + "/vector":        values(search+"/paged", search+"/vector/kernel"),
		search + "/vector/kernel": nil,

		search + "/quota":   nil,
		search + "/text":    values("fsm/internal/lettercase"),
		search + "/posting": values(),
		search + "/schema":  values(search+"/text", search+"/vector", search+"/expr", search+"/quota", json+"/jsonpath"),
		search + "/query":   values(search+"/text", search+"/vector", search+"/expr", search+"/schema", "fsm/geo"),
		search + "/index":   commands(search+"/*", json+"/*", "fsm/geo", "fsm/slots"),

		search + "/expr":      values("fsm/geo"),
		search + "/highlight": {search + "/text"},
		search + "/pipeline":  values(search+"/expr", search+"/schema", search+"/text", "fsm/random"),
		search + "/request":   commands(search+"/*", json+"/*"),

		search + "/catalog": commands(search + "/*"),
		search:              componentImports(commands(search + "/*")...),
	}
}
