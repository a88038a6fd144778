package search_test

import (
	"math"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/internal/componenttest"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/types/search"
	"github.com/redraftdb/redraft/fsm/parameter"
)

// otherValue returns a valid value of a parameter that is not its default.
func otherValue(p *parameter.Spec) string {
	for _, value := range []string{"2", "3", "yes", "no", "return", "TFIDF"} {
		if _, err := p.Normalize(value); err == nil && value != p.Default {
			return value
		}
	}
	return ""
}

func TestSuite(t *testing.T) {
	t.Parallel()
	componenttest.Run(t, search.Component(), func(l *componenttest.Log) {
		l.Do("HSET p:1 name 'red hat' tags a,b price 10 v ab")
		l.Do("FT.CREATE i PREFIX 1 p: SCHEMA name TEXT SORTABLE tags TAG v VECTOR HNSW 6 TYPE UINT8 DIM 2 DISTANCE_METRIC L2")
		l.Do("HSET p:2 name 'blue hat' tags b price 20 v cd")
		l.Do("HSET p:3 name 'red shoe' tags c price 30 v ef")
		l.Do("FT.ALTER i SCHEMA ADD price NUMERIC")
		l.Apply(search.BuildIndexes())
		l.Do("FT.ALIASADD first i")
		l.Do("FT.ALIASUPDATE second i")
		l.Do("FT.ALIASDEL first")
		l.Do("FT.ALTER i SCHEMA ADD name AS sound TEXT PHONETIC dm:en area GEOSHAPE FLAT")
		l.Do("HSET p:4 name hut area 'POLYGON((0 0,0 2,2 2,0 0))'")
		l.Do("HSET p:5 area nowhere")
		l.Do("FT.SYNUPDATE i clothes hat shoe")
		l.Do("FT.DICTADD words rat rod")
		l.Do("FT.DICTDEL words rod")
		l.Do("FT.SYNDUMP i")
		l.Do("FT.DICTDUMP words")
		l.Do("FT.SEARCH i 'hat @area:[CONTAINS $p]' PARAMS 2 p 'POINT(0.5 1)' DIALECT 2")

		l.Do("FT._LIST")
		l.Do("FT.ALIASLIST i")
		l.Do("FT.INFO i")
		l.Do("FT.SEARCH second 'hat @price:[0 15]'")
		l.Do("FT.AGGREGATE i * GROUPBY 1 @name REDUCE COUNT 0")
		l.Do("FT.HYBRID i SEARCH red VSIM @v $p PARAMS 2 p ad")
		l.Do("FT.PROFILE i SEARCH QUERY red")
		l.Do("FT.SPELLCHECK i rad TERMS INCLUDE words")
		l.Do("FT.MGET i p:1")
		l.Do("FT.TAGVALS i tags")
		l.Do("FT.EXPLAIN i red")
		l.Do("FT.EXPLAINCLI i red")

		for _, p := range search.Component().Parameters() {
			l.Set(p.Name, otherValue(p))
		}
		l.Do("FT.SEARCH i hat WITHSCORES")

		l.Do("EXPIRE p:2 1")
		l.Wait(time.Second)
		l.Do("FT.DEL i p:3")
		l.Do("FT.DROPINDEX i")
		l.Do("FT.CREATE j PREFIX 1 none: SCHEMA name TEXT")
		l.Do("FT.DROP j")

		l.Do("FT.CREATE j TEMPORARY 5 SCHEMA name TEXT")
		l.Wait(time.Second)
		l.Apply(search.Of(l.Machine()).Temporary().TakeUses())
		l.Wait(5 * time.Second)
		l.Apply(machine.Item("redraft-swept-indexes", "0-16383", "1"))
		l.Apply(search.ExpireIndexes(math.MaxInt64))
		l.Want("DBSIZE", ":0")

		l.Do("FT.CREATE j SCHEMA name TEXT")
		l.Apply(search.DropIndexes())
		l.Do("FT.CREATE k SCHEMA name TEXT")
	})
}
