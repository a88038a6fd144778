package search

import (
	"fmt"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/catalog"
	"github.com/redraftdb/redraft/fsm/internal/types/search/lexicon"
	"github.com/redraftdb/redraft/fsm/internal/types/search/request"
)

// RediSearch's error replies. Most have no error code.
const (
	errExists            = "Index already exists"
	errUnknownIndex      = "Unknown index name"
	errDropUnknownIndex  = "Unknown Index name" // RediSearch capitalizes "Index" here
	errAliasUnknownIndex = "Unknown index name (or name is an alias itself)"
	errAliasExists       = "Alias already exists"
	errAliasIsIndex      = "Alias conflicts with an existing index name"
	errNoAlias           = "Alias does not exist"
	errCreateDatabase    = "Cannot create index on db != 0"
	errArgument          = "Unknown argument"
	errRights            = "NOPERM User does not have the required permissions to query the index"
)

func errNoIndex(name []byte) string {
	return "No such index " + call.Quoted(name[:min(len(name), maxAliasLen)])
}

func errNoSuchIndex(name []byte) string {
	return call.Quoted(name[:min(len(name), maxAliasLen)]) + ": no such index"
}

// Errors after which the server retries a query. These errors, and the rest in this file, do not exist in Redis.
const (
	ErrBuilding = "TRYAGAIN The index is being built, which needs free memory; FT.INFO shows the progress"
	ErrChanging = string(request.ErrChanging)
)

// errBuilding returns ErrBuilding. In a transaction or a script the code is ERR instead of TRYAGAIN, because a client
// must not retry the surrounding writes.
func errBuilding(ctx *call.Context) string {
	if isNested(ctx) {
		return strings.Replace(ErrBuilding, "TRYAGAIN", "ERR", 1)
	}
	return ErrBuilding
}

const (
	errDatabase = "ERR Search indexes are in database 0"
	// A transaction or script that runs in a data group, because it has keys, cannot also change indexes.
	errIndexChangeWithKeys = "ERR In a spread cluster, indexes cannot be changed together with keys"
	errNestedDelete        = "ERR In a spread cluster, FT.DROPINDEX DD is not supported in transactions and scripts"
	errNestedCursor        = "ERR WITHCURSOR is not supported in transactions and scripts"
	errScriptSpread        = "ERR In a spread cluster, scripts cannot query an index"
	errMergeWork           = "ERR Merging the results of the groups needs more work than max-command-work allows"
)

func errTooMany(what string) string {
	return fmt.Sprintf("ERR There are %d %s already, which is the limit", catalog.MaxIndexes, what)
}

func errLongAlias() string {
	return fmt.Sprintf("ERR An alias may have at most %d bytes", maxAliasLen)
}

func errLongWord() string {
	return fmt.Sprintf("ERR A word, and the name of a dictionary or a group of synonyms, may have at most %d bytes", lexicon.MaxWord)
}

func errManyWords() string {
	return fmt.Sprintf("ERR All dictionaries and synonyms together may take at most %d bytes", lexicon.MaxBytes)
}
