package scripting

import (
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/scripts"
)

// This file exports internals to the tests in package scripting_test.

func Cache(st *state.State) *scripts.Cache { return &storeOf(st).cache }

func SetLibraries(st *state.State, libraries *scripts.Libraries) { storeOf(st).libraries = libraries }
