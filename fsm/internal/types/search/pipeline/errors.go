package pipeline

import "github.com/redraftdb/redraft/fsm/internal/types/search/schema"

// ErrNotLoaded is the reply if a stage names a property that its rows do not have.
const ErrNotLoaded schema.Error = "Property `%.128s` not loaded nor in pipeline"

// ErrDamaged is the reply if the rows of another node cannot be read.
const ErrDamaged schema.Error = "ERR a group has sent a part of the result that cannot be read"

const (
	errRepeated         schema.Error = "Property `%.128s` specified more than once"
	errReducer          schema.Error = "No such reducer: %.128s"
	errReducerArguments schema.Error = "Bad arguments for %s"
	errPercentage       schema.Error = "Percentage must be between 0.0 and 1.0"
	errSampleSize       schema.Error = "Sample size too large"
	errGroups           schema.Error = "Aggregate GROUPBY exceeded MAX_AGGREGATE_GROUPS limit of %d groups"
	errTooComplex       schema.Error = "ERR the request has too many properties or steps"
	errMemory           schema.Error = "ERR the rows of the request need more than 512 MB"
)
