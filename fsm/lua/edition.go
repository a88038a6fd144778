package lua

import (
	lua "github.com/yuin/gopher-lua"

	"github.com/redraftdb/redraft/fsm/internal/dialect"
	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
)

// An Edition says what the tables redis and cjson contain, and which version of Redis a script sees. The zero Edition applies to
// feature levels below 9. Starting at level 9, there is an Edition for each value of redis-version. Snapshots store the numeric values,
// so they must not change.
type Edition uint8

// EditionOf returns the Edition for a value of redis-version, starting at feature level 9.
func EditionOf(v dialect.Version) Edition { return Edition(v) + 1 }

// Known reports whether this version of redraft supports the Edition.
func (ed Edition) Known() bool { return ed.version().Known() }

func (ed Edition) version() dialect.Version { return dialect.Version(max(ed, 1) - 1) }

// extended reports whether scripts have the functions and constants that Redis 7.0 lacks.
func (ed Edition) extended() bool { return ed > 0 }

// editionTables are the read-only tables that an Engine has for each Edition.
type editionTables struct {
	edition      Edition
	dialect      *dialect.Dialect
	redis, cjson *lua.LTable

	loadingGlobals   *lua.LTable         // the globals of a library while it registers its functions
	loadingConstants map[lua.LValue]bool // the read-only tables and functions that a library can reach at that time
}

// useEdition puts the tables of an Edition into the globals. It creates them on first use, which scripts cannot notice.
func (e *Engine) useEdition(ed Edition) {
	e.editionTables = e.editions[ed]
	if e.editionTables == nil {
		e.editionTables = &editionTables{edition: ed, dialect: ed.version().Dialect()}
		e.editions[ed] = e.editionTables
		e.redis = openRedis(e)
		e.cjson = openJSON(e)
		e.protectTable(e.redis)
		e.protectTable(e.cjson)
		e.openLoadingGlobals()
	}
	vm.Replace(e.globals, "redis", e.redis)
	vm.Replace(e.globals, "cjson", e.cjson)
}

// openPlaceholder reserves the position of a library among the globals, until useEdition replaces it.
func openPlaceholder(e *Engine) *lua.LTable { return e.main.NewTable() }

// addValkeyConstants adds the constants with which scripts for Valkey find out which commands they can use.
func addValkeyConstants(api *lua.LTable) {
	api.RawSetString("SERVER_NAME", lua.LString("valkey"))
	api.RawSetString("VALKEY_VERSION", lua.LString("9.1.2"))
	api.RawSetString("VALKEY_VERSION_NUM", lua.LNumber(0x090102))
}
