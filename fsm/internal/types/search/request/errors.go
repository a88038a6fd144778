package request

import "github.com/redraftdb/redraft/fsm/internal/types/search/schema"

// Redis' errors.
const (
	errMissing schema.Error = "Bad arguments for %s: Expected an argument, but none provided"
	errConvert schema.Error = "Bad arguments for %s: Could not convert argument to expected type"
	errBounds  schema.Error = "Bad arguments for %s: Value is outside acceptable bounds"
	errUnknown schema.Error = "Unknown argument `%.128s` at position %d for <main>"

	errTimeout           schema.Error = "Timeout limit was reached"
	errUnsupportedOption schema.Error = "%s is not supported on %s"
	errLimitOffset       schema.Error = "The `offset` of the LIMIT must be 0 when `num` is 0"
	errLimitExceeds      schema.Error = "%s exceeds maximum of %d"
	errTanhFactor        schema.Error = "BM25STD_TANH_FACTOR must be between 1 and 10000 inclusive"
	errNeedArgument      schema.Error = "Need an argument for %s"
	errDialect           schema.Error = "DIALECT requires a non negative integer >=1 and <= 4"
	errParamsTwice       schema.Error = "Multiple PARAMS are not allowed. Parameters can be defined only once"
	errParamsPairs       schema.Error = "Parameters must be specified in PARAM VALUE pairs"
	errParamTwice        schema.Error = "Duplicate parameter `%.128s`"
	errAlias             schema.Error = "%s path AS name - must be accompanied with NAME"
	errSortTwice         schema.Error = "Multiple SORTBY steps are not allowed"
	errSortDirection     schema.Error = "MISSING ASC or DESC after sort field (%.128s)"
	errSortFields        schema.Error = "Cannot sort by more than %d fields"
	errGroupProperty     schema.Error = "Bad arguments for GROUPBY: Unknown property `%.128s`. Did you mean `@%.128s`?"
	errLateLoad          schema.Error = "LOAD cannot be applied after projectors or reducers"
	errNotInSchema       schema.Error = "Property `%.128s` not loaded nor in schema"
	errNoProperty        schema.Error = "No such property `%.128s`"
	errNotVector         schema.Error = "Expected a VECTOR field `%.128s`"
	errNoHighlight       schema.Error = "Cannot use HIGHLIGHT/SUMMARIZE because NOOFSETS was specified at index level"
	errHighlightOfJSON   schema.Error = "HIGHLIGHT/SUMMARIZE on JSON indexes requires RETURN with explicit field names"
)

// ErrChanging is the reply if the groups disagree about an index or the settings. The server retries the command.
const ErrChanging schema.Error = "TRYAGAIN The index is being changed, or its keys are moving"

// The errors for which Redis has no text that fits.
const (
	errLongName     schema.Error = "ERR a name, path or tag is limited to %d bytes"
	errExpected     schema.Error = "ERR syntax error: expected %s"
	errHybridOption schema.Error = "ERR unknown argument `%.128s` for %s"
	errHybridVector schema.Error = "ERR only VSIM of FT.HYBRID may yield distances"
)
