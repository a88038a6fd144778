package usage

import "strings"

// typeOf returns the type that a word of a usage line has by default. Where a word has different types in different
// commands, this is the most common type, and other usage lines have an annotation.
func typeOf(word string) Type {
	switch word {
	case "key", "key1", "key2", "newkey", "source", "src", "destination", "dst", "destkey", "sourcekey":
		return Key
	case "pattern":
		return Pattern
	case "unix-time-seconds", "unix-time-milliseconds":
		return UnixTime
	case "height", "latitude", "longitude", "radius", "score", "timeout", "width":
		return Double
	case "bit", "bits", "client-id", "cluster_bus_port", "config-epoch", "count", "cursor", "db",
		"decrement", "destination-db", "end", "end-slot", "entries_added", "entries_read",
		"frequency", "increment", "index", "index1", "index2", "len", "limit", "milliseconds",
		"min-idle-time", "ms", "num-matches", "numkeys", "numreplicas", "offset", "port",
		"protover", "rank", "seconds", "slot", "start", "start-slot", "stop", "ttl", "version",
		"weight":
		return Integer
	}
	return String
}

// tokenName returns the name of a token in COMMAND DOCS. Symbols and some abbreviations have special names.
func tokenName(token string) string {
	switch token {
	case "*":
		return "auto_id"
	case "$":
		return "new_id"
	case "=":
		return "equal"
	case "~":
		return "approximately"
	case `""`:
		return "empty_string"
	case "ALPHA":
		return "sorting"
	case "CH":
		return "change"
	case "INCR":
		return "increment"
	}
	return strings.ToLower(token)
}

// choiceName returns the name of a group of alternatives. Well-known groups are recognized by their text or their first token. Other names
// are derived from the names of the alternatives.
func choiceName(text string, alts []*Argument) string {
	switch text {
	case "NX | XX", "NX | XX | GT | LT":
		return "condition"
	case "GT | LT":
		return "comparison"
	case "LEFT | RIGHT", "MIN | MAX", "BEFORE | AFTER":
		return "where"
	case "ASC | DESC":
		return "order"
	case "ASYNC | SYNC":
		return "async"
	case "BYTE | BIT":
		return "index_unit"
	case "BYSCORE | BYLEX":
		return "sortby"
	case "M | KM | FT | MI":
		return "unit"
	case "MAXLEN | MINID":
		return "strategy"
	case "= | ~":
		return "operator"
	case "SUM | MIN | MAX":
		return "aggregate"
	case "* | id":
		return "id_or_auto"
	case "id | $":
		return "id"
	}
	switch alts[0].Token {
	case "EX":
		return "expiration"
	case "FROMMEMBER":
		return "from"
	case "BYRADIUS":
		return "by"
	}
	for _, a := range alts {
		if len(a.Args) > 0 {
			return alts[0].Name
		}
	}
	return joinNames(alts)
}

// blockName returns the name of a sequence of arguments. It examines them in order. At an argument that repeats, it returns the token
// before the sequence, if there is one. At a group, it returns the name of args[0]. Otherwise the name comes from joinNames.
func blockName(args []*Argument, token string) string {
	for _, a := range args {
		if a.Multiple && token != "" {
			return strings.ToLower(token)
		}
		if len(a.Args) > 0 {
			return args[0].Name
		}
	}
	return joinNames(args)
}
