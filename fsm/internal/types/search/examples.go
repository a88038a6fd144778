package search

import "github.com/redraftdb/redraft/fsm/internal/datatype"

// examples returns calls for the index that machinetest.NewWorkload creates.
func examples() datatype.Examples {
	queries := []string{"i *", "i many SORTBY n LIMIT 0 1000", "i word1*|%wurd12%", "i -word5", "i @tag:{*12*}"}
	return datatype.Examples{Calls: map[string][]string{
		"ft.search": queries, "ft.explain": queries, "ft.explaincli": queries, "ft.info": {"i"}, "ft.tagvals": {"i tag"},
		"ft.aggregate": {"i * LOAD *", "i * GROUPBY 1 @text REDUCE AVG 1 @n AS a SORTBY 1 @a"},
		"ft.hybrid":    {"i SEARCH many VSIM @v $v PARAMS 2 v x"},
		"ft.create":    {"new SCHEMA text TEXT"}, "ft.alter": {"i SCHEMA ADD text AS more TEXT"}, "ft.dropindex": {"i DD"},
		"ft.aliasadd": {"other i"}, "ft.aliasupdate": {"alias i"}, "ft.aliasdel": {"alias"}, "ft.aliaslist": {"i"},
		"ft.spellcheck": {"i wurd12 DISTANCE 2"}, "ft.profile": {"i SEARCH QUERY many"}, "ft.mget": {"i doc:1 doc:2"},
		"ft.del": {"i doc:3"}, "ft.drop": {"i"}, "ft.synupdate": {"i group many word#"}, "ft.syndump": {"i"},
	}}
}
