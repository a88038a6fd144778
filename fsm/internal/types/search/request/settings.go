package request

import (
	"encoding/binary"
	"math"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/index"
	"github.com/redraftdb/redraft/fsm/internal/types/search/pipeline"
	"github.com/redraftdb/redraft/fsm/wire"
)

// The largest values of options.
const (
	MaxDialect    = 4
	MaxTanhFactor = 10_000
)

// Settings are what the meaning of a command depends on, apart from its arguments: the feature level and the replicated parameters. Below
// call.LevelProduction they are the zero value, which has the defaults and no limits.
type Settings struct {
	Level uint64

	// The defaults of options.
	Dialect    int
	Scorer     index.Scorer
	TanhFactor int
	TimeoutMS  int

	SearchResults    int // limits the offset plus the count of FT.SEARCH and FT.HYBRID
	AggregateResults int // the same for FT.AGGREGATE
	AggregateGroups  int // limits the rows that a GROUPBY produces
}

// production reports whether commands have the options, results and errors of call.LevelProduction.
func (s Settings) production() bool { return s.Level >= call.LevelProduction }

// settingsKind is the byte that announces the settings at the start of a partial result. No Command has this number.
const settingsKind = 9

// appendHeader appends what precedes the kind of a partial result. With it, the client's node reads the arguments exactly as the groups
// did, even if its own copy of the settings is older or newer.
func (s Settings) appendHeader(dst []byte) []byte {
	if !s.production() {
		return dst
	}
	dst = append(dst, settingsKind)
	for _, n := range [...]int{int(s.Level), s.Dialect, int(s.Scorer), s.TanhFactor, s.TimeoutMS, s.SearchResults, s.AggregateResults,
		s.AggregateGroups} {
		dst = binary.AppendUvarint(dst, uint64(n))
	}
	return dst
}

// cutHeader splits a partial result into what appendHeader wrote, and the rest. The rest is empty if the header is damaged.
func cutHeader(partial []byte) (s Settings, rest []byte) {
	r := wire.NewReader(partial)
	if r.Byte() != settingsKind {
		return s, partial
	}
	number := func() int { return int(min(r.Uvarint(), math.MaxUint32)) }
	s = Settings{uint64(number()), number(), index.Scorer(number()), number(), number(), number(), number(), number()}
	if r.Failed() {
		return Settings{}, nil
	}
	return s, r.Rest()
}

// cutHeaders returns the settings that partial results have in common, and the results without their headers.
func cutHeaders(partials [][]byte) (common Settings, contents [][]byte, err error) {
	for i, partial := range partials {
		s, content := cutHeader(partial)
		if len(content) == 0 {
			return s, nil, pipeline.ErrDamaged
		}
		if i > 0 && s != common {
			return s, nil, ErrChanging
		}
		common = s
		contents = append(contents, content)
	}
	return common, contents, nil
}
