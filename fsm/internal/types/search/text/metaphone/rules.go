package metaphone

// vowel has the rule for all vowels: only an initial vowel is part of a code.
var vowel = []rule{{after: "^", sound: "A"}}

// rules lists the rules for each letter, in the order in which they are tried. In a sound, X is the sh of "ship", and 0 is the th of "thin".
var rules = ['z' + 1][]rule{
	'a': vowel,
	'b': {{at: "bb", sound: "P", letters: 2}, {sound: "P"}},
	'c': {
		{after: "ba|ma", at: "cher", sound: "K", letters: 2},              // Schumacher
		{after: "%a", at: "ch", notAt: "che|chi", sound: "K", letters: 2}, // Bach
		{after: "^", at: "caesar", sound: "S", letters: 2},
		{at: "chia|chs|cht", sound: "K", letters: 2},       // Chianti, Fuchs
		{after: ".", at: "chae", sound: "K/X", letters: 2}, // Michael
		{after: "^", at: "charac|charis|chem|chor|chym", notAt: "chore", sound: "K", letters: 2},
		{at: "ch", with: germanic, sound: "K", letters: 2},
		{after: "or", at: "ches|chid", sound: "K", letters: 2},
		{after: "ar", at: "chit", sound: "K", letters: 2},
		{after: "^|a|e|o|u", at: "ch_|chb|chf|chh|chl|chm|chn|chr|chv|chw", sound: "K", letters: 2}, // chrome, technique
		{after: "^", at: "ch", sound: "X", letters: 2},
		{at: "ch", with: beginsWithMc, sound: "K", letters: 2},
		{at: "ch", sound: "X/K", letters: 2},
		{notAfter: "wi", at: "cz", sound: "S/X", letters: 2},
		{at: "ccia", sound: "X", letters: 3},
		{after: "^a", at: "cce|cch|cci", notAt: "cchu", sound: "KS", letters: 3},   // accent
		{after: "u", at: "ccee|cces", sound: "KS", letters: 3},                     // success
		{notAfter: "^m", at: "cce|cch|cci", notAt: "cchu", sound: "X", letters: 3}, // Gucci
		{after: "^m", at: "cce|cci", sound: "K"},
		{at: "cc|cg|ck|cq", sound: "K", letters: 2},
		{at: "cia|cie|cio", sound: "S/X", letters: 2},
		{at: "ce|ci|cy", sound: "S", letters: 2},
		{at: "c c|c g|c q", sound: "K", letters: 3}, // Mac Gregor
		{sound: "K"},
	},
	'd': {
		{at: "dge|dgi|dgy", sound: "J", letters: 3},
		{at: "dg", sound: "TK", letters: 2},
		{at: "dd|dt", sound: "T", letters: 2},
		{sound: "T"},
	},
	'e': vowel,
	'f': {{at: "ff", sound: "F", letters: 2}, {sound: "F"}},
	'g': {
		{after: "^", at: "ghi", sound: "J", letters: 2},
		{after: "^|%", at: "gh", sound: "K", letters: 2},
		{after: "b.|d.|h.|b..|d..|h..|b...|h...", at: "gh", letters: 2},  // Hugh, dough
		{after: "c.u|g.u|l.u|r.u|t.u", at: "gh", sound: "F", letters: 2}, // tough
		{after: "i", at: "gh", letters: 2},
		{at: "gh", sound: "K", letters: 2},
		{after: "^", at: "gn"},
		{after: "^#", at: "gn", without: slavoGermanic, sound: "KN/N", letters: 2},
		{at: "gn", notAt: "gney", without: slavoGermanic, sound: "N/KN", letters: 2},
		{at: "gn", sound: "KN", letters: 2},
		{at: "gli", without: slavoGermanic, sound: "KL/L", letters: 2},
		{after: "^", at: "geb|gei|gel|gep|ger|ges|gey|gib|gie|gil|gin|gy", sound: "K/J", letters: 2},
		{notAfter: "e|i", at: "ger", without: rhymesWithDanger, sound: "K/J", letters: 2},
		{notAfter: "e|i|o|r", at: "gy", without: rhymesWithDanger, sound: "K/J", letters: 2},
		{at: "ge|gi|gy", with: germanic, sound: "K", letters: 2},
		{at: "get", sound: "K", letters: 2},
		{at: "gier_", sound: "J", letters: 2},
		{at: "ge|gi|gy", sound: "J/K", letters: 2},
		{after: "a|o", at: "ggi", without: germanic, sound: "J/K", letters: 2}, // Baggio
		{at: "gg", sound: "K", letters: 2},
		{sound: "K"},
	},
	'h': {{after: "^|#", at: "h#", sound: "H", letters: 2}},
	'i': vowel,
	'j': {
		{with: beginsWithSan, sound: "H"},
		{after: "^", at: "jose_", sound: "H"},
		{at: "jose", sound: "J/H"},
		{after: "^", at: "jj", sound: "J/A", letters: 2},
		{after: "^", sound: "J/A"},
		{after: "#", at: "ja|jo", without: slavoGermanic, sound: "J/H"},
		{at: "j$", sound: "J/"},
		{after: "k|l|s", at: "jj", letters: 2},
		{after: "k|l|s"},
		{at: "jb|jk|jl|jm|jn|js|jt|jz"},
		{at: "jj", sound: "J", letters: 2},
		{sound: "J"},
	},
	'k': {{after: "^", at: "kn"}, {at: "kk", sound: "K", letters: 2}, {sound: "K"}},
	'l': {
		{after: "i", at: "lla$|llo$", sound: "L/", letters: 2}, // Castillo
		{after: "a", at: "lle$", sound: "L/", letters: 2},
		{after: "a", at: "lle", with: spanishEnding, sound: "L/", letters: 2}, // caballero
		{at: "ll", sound: "L", letters: 2},
		{sound: "L"},
	},
	'm': {
		{after: "u", at: "mb$|mber", sound: "M", letters: 2}, // thumb
		{at: "mm", sound: "M", letters: 2},
		{sound: "M"},
	},
	'n': {{at: "nn", sound: "N", letters: 2}, {sound: "N"}},
	'o': vowel,
	'p': {
		{after: "^", at: "pn|ps"},
		{at: "ph", sound: "F", letters: 2},
		{at: "pb|pp", sound: "P", letters: 2},
		{sound: "P"},
	},
	'q': {{at: "qq", sound: "K", letters: 2}, {sound: "K"}},
	'r': {
		{after: "ie", notAfter: "maie|meie", at: "r$", without: slavoGermanic, sound: "/R"}, // Xavier
		{at: "rr", sound: "R", letters: 2},
		{sound: "R"},
	},
	's': {
		{after: "i|y", at: "sl"}, // island
		{after: "^", at: "sugar", sound: "X/S"},
		{at: "sheim|shoek|sholm|sholz", sound: "S", letters: 2},
		{at: "sh", sound: "X", letters: 2},
		{at: "sia|sio", with: slavoGermanic, sound: "S", letters: 3},
		{at: "sia|sio", sound: "S/X", letters: 3},
		{at: "sz", sound: "S/X", letters: 2},
		{after: "^", at: "sl|sm|sn|sw", sound: "S/X"}, // so that Smith is like Schmidt
		{at: "schen|scher", sound: "X/SK", letters: 3},
		{at: "sched|schem|schoo|schuy", sound: "SK", letters: 3},
		{after: "^", at: "sch", notAt: "sch#|schw", sound: "X/S", letters: 3},
		{at: "sch", sound: "X", letters: 3},
		{at: "sce|sci|scy", sound: "S", letters: 3},
		{at: "sc", sound: "SK", letters: 3},
		{after: "ai|oi", at: "s$", sound: "/S"}, // Dubois
		{at: "ss", sound: "S", letters: 2},
		{sound: "S"},
	},
	't': {
		{at: "tch|tia|tion", sound: "X", letters: 3},
		{at: "tham|thom", sound: "T", letters: 2},
		{at: "th|tth", with: germanic, sound: "T", letters: 2},
		{at: "th|tth", sound: "0/T", letters: 2},
		{at: "td|tt", sound: "T", letters: 2},
		{sound: "T"},
	},
	'u': vowel,
	'v': {{at: "vv", sound: "F", letters: 2}, {sound: "F"}},
	'w': {
		{after: "^", at: "wr"},
		{at: "wr", sound: "R", letters: 2},
		{after: "^", at: "wicz|witz", sound: "ATS/FFX", letters: 4},
		{after: "^", at: "w#", sound: "A/F"},
		{after: "^", at: "wh", sound: "A"},
		{after: "#", at: "w$", sound: "/F"},
		{after: "e|o", at: "wski|wsky", sound: "/F"},
		{with: beginsWithSch, sound: "/F"},
		{at: "wicz|witz", sound: "TS/FX", letters: 4},
	},
	'x': {
		{after: "^", sound: "S"},
		{after: "au|ou", at: "x$"}, // Bordeaux
		{at: "xc|xx", sound: "KS", letters: 2},
		{sound: "KS"},
	},
	'y': vowel,
	'z': {
		{at: "zh", sound: "J", letters: 2},
		{at: "zza|zzi|zzo", sound: "S/TS", letters: 2},
		{notAfter: "^|t", at: "zz", with: slavoGermanic, sound: "S/TS", letters: 2},
		{notAfter: "^|t", with: slavoGermanic, sound: "S/TS"},
		{at: "zz", sound: "S", letters: 2},
		{sound: "S"},
	},
}
