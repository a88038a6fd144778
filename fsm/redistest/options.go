package redistest

import (
	"slices"
	"strings"
)

// optionsAfter70 has the options that Redis has added after 7.0, by command.
var optionsAfter70 = map[string]string{
	"bitop": "DIFF DIFF1 ANDOR ONE", "hscan": "NOVALUES", "set": "IFEQ IFNE IFDEQ IFDNE", "xadd": "KEEPREF DELREF ACKED IDMP IDMPAUTO",
	"xread": "+", "xreadgroup": "CLAIM", "xtrim": "KEEPREF DELREF ACKED", "zrank": "WITHSCORE", "zrevrank": "WITHSCORE",
}

// valkeyOptions has the options that only Valkey has, by command.
var valkeyOptions = map[string]string{"geosearch": "BYPOLYGON", "geosearchstore": "BYPOLYGON", "hsetex": "NX XX", "zscan": "NOSCORES"}

// UnknownTo70 reports whether a command on the data may have an option that Redis 7.0 lacks.
func UnknownTo70(words []string) bool { return hasOption(optionsAfter70, words) || UnknownTo86(words) }

// UnknownTo86 reports whether a command on the data may have an option that Redis 8.6 lacks.
func UnknownTo86(words []string) bool {
	withoutEnd := strings.EqualFold(words[0], "bitcount") && len(words) == 3
	return withoutEnd || hasOption(valkeyOptions, words)
}

func hasOption(options map[string]string, words []string) bool {
	all := strings.Fields(options[strings.ToLower(words[0])])
	return slices.ContainsFunc(words[1:], func(w string) bool { return slices.Contains(all, strings.ToUpper(w)) })
}
