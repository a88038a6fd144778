package foreign

import (
	"bytes"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
)

// Plain translates a command that RediSearch uses to replicate a definition change into the command that a client would send. For
// any other command it returns nil. It does not change args.
//
// RediSearch sends forms such as FT._CREATEIFNX, which succeed even if there is nothing to do. The plain command can replace them,
// because redraft's handlers are just as lenient with commands from another server. Since Redis 8, the names begin with an underscore.
func Plain(args [][]byte) [][]byte {
	name := bytes.TrimPrefix(args[0], []byte("_"))
	if len(args) < 2 || len(name) < 3 || !command.IsWord(name[:2], "FT") || name[2] != '.' {
		return nil
	}
	as := func(plain string, rest ...[]byte) [][]byte { return append(toBytes(plain), rest...) }
	has := func(option string) bool {
		return slices.ContainsFunc(args[2:], func(arg []byte) bool { return command.IsWord(arg, option) })
	}
	drop := func(withKeys bool) [][]byte {
		if withKeys && !has("_FORCEKEEPDOCS") { // that option means that separate commands have already deleted the keys
			return as("FT.DROPINDEX", args[1], []byte("DD"))
		}
		return as("FT.DROPINDEX", args[1])
	}
	switch string(bytes.ToUpper(name[3:])) {
	case "CREATE", "_CREATEIFNX":
		return as("FT.CREATE", args[1:]...)
	case "ALTER", "_ALTERIFNX":
		return as("FT.ALTER", args[1:]...)
	case "ALIASADD", "_ALIASADDIFNX":
		return as("FT.ALIASADD", args[1:]...)
	case "ALIASUPDATE":
		return as("FT.ALIASUPDATE", args[1:]...)
	case "ALIASDEL", "_ALIASDELIFX":
		return as("FT.ALIASDEL", args[1:]...)
	case "SYNUPDATE", "DICTADD", "DICTDEL":
		return as(string(name), args[1:]...)
	case "DROPINDEX", "_DROPINDEXIFX":
		return drop(has("DD"))
	case "DROP", "_DROPIFX":
		return drop(!has("KEEPDOCS"))
	}
	return nil
}
