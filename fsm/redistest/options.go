package redistest

import (
	"errors"
	"slices"
	"strconv"
	"strings"
)

// optionsAfter70 lists the options that Redis added after 7.0, by command.
var optionsAfter70 = map[string]string{
	"bitop": "DIFF DIFF1 ANDOR ONE", "hscan": "NOVALUES", "set": "IFEQ IFNE IFDEQ IFDNE", "xadd": "KEEPREF DELREF ACKED IDMP IDMPAUTO",
	"xread": "+", "xreadgroup": "CLAIM", "xtrim": "KEEPREF DELREF ACKED", "zrank": "WITHSCORE", "zrevrank": "WITHSCORE",
}

// valkeyOptions lists the options that only Valkey has, by command.
var valkeyOptions = map[string]string{"geosearch": "BYPOLYGON", "geosearchstore": "BYPOLYGON", "hsetex": "NX XX", "zscan": "NOSCORES"}

// UnknownTo70 reports whether a data command may have an option that Redis 7.0 lacks.
func UnknownTo70(words []string) bool { return hasOption(optionsAfter70, words) || UnknownTo86(words) }

// UnknownTo86 reports whether a data command may have an option that Redis 8.6 lacks.
func UnknownTo86(words []string) bool {
	withoutEnd := strings.EqualFold(words[0], "bitcount") && len(words) == 3
	return withoutEnd || hasOption(valkeyOptions, words)
}

// Breaks86 reports whether a command may hit a bug in Redis 8.6.3 after which a test cannot continue.
func Breaks86(words []string) bool {
	return answersTwice(words) || mayCrash(words) || truncatesIndex(words) || truncatesDimension(words)
}

// truncatesIndex reports whether a command is an LSET whose index Redis 8.6.3 truncates to 32 bits.
func truncatesIndex(words []string) bool {
	if len(words) != 4 || !strings.EqualFold(words[0], "lset") {
		return false
	}
	_, err := strconv.ParseInt(words[2], 10, 32)
	return errors.Is(err, strconv.ErrRange)
}

// truncatesDimension reports whether a command is a VADD whose REDUCE Redis 8.6.3 truncates to 32 bits.
func truncatesDimension(words []string) bool {
	if len(words) < 4 || !strings.EqualFold(words[0], "vadd") || !strings.EqualFold(words[2], "REDUCE") {
		return false
	}
	_, err := strconv.ParseUint(words[3], 10, 32)
	return errors.Is(err, strconv.ErrRange)
}

// answersTwice reports whether Redis 8.6.3 may send two replies to a command: a SET that has both GET and a digest of the wrong length.
func answersTwice(words []string) bool {
	var hasGet, badDigest bool
	for i := 3; i < len(words) && strings.EqualFold(words[0], "set"); i++ {
		hasGet = hasGet || strings.EqualFold(words[i], "GET")
		badDigest = badDigest || (strings.HasPrefix(strings.ToUpper(words[i-1]), "IFD") && len(words[i]) != 16)
	}
	return hasGet && badDigest
}

// mayCrash reports whether Redis 8.6.3 may fail an assertion on a command: an HSETEX that names the same field twice.
func mayCrash(words []string) bool {
	at := slices.IndexFunc(words, func(w string) bool { return strings.EqualFold(w, "FIELDS") })
	if at < 0 || !strings.EqualFold(words[0], "hsetex") {
		return false
	}
	var fields []string
	for i := at + 2; i < len(words); i += 2 {
		if slices.Contains(fields, words[i]) {
			return true
		}
		fields = append(fields, words[i])
	}
	return false
}

func hasOption(options map[string]string, words []string) bool {
	all := strings.Fields(options[strings.ToLower(words[0])])
	return slices.ContainsFunc(words[1:], func(w string) bool { return slices.Contains(all, strings.ToUpper(w)) })
}
