package request

import (
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
)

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
	errExplainScore      schema.Error = "EXPLAINSCORE must be accompanied with WITHSCORES"
	errFormat            schema.Error = "FORMAT %s is not supported"
	errExpandProtocol    schema.Error = "EXPAND format is only supported with RESP3"
	errExpandHash        schema.Error = "EXPAND format is only supported with JSON"
	errExpandDialect     schema.Error = "EXPAND format requires dialect 3 or greater"
	errNeedTimeout       schema.Error = "Need argument for TIMEOUT"
	errTimeoutValue      schema.Error = "TIMEOUT requires a non negative integer"
	errLimitCount        schema.Error = "LIMIT requires two arguments"
	errLimitNumbers      schema.Error = "LIMIT needs two numeric arguments"
	errArgumentCount     schema.Error = "%s requires %d arguments"
	errSortMax           schema.Error = "SORTBY MAX is not supported by FT.SEARCH"
	errLoadCount         schema.Error = "Bad arguments for LOAD: Expected number of fields or `*`"
	errCountReducer      schema.Error = "Count accepts 0 values only"
	errProfileCursor     schema.Error = "FT.PROFILE does not support cursor"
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

// Redis' errors for FT.HYBRID.
const (
	errTwoQueries     schema.Error = "FT.HYBRID currently supports only two subqueries"
	errNoSearch       schema.Error = "SEARCH keyword is required"
	errNoVSIM         schema.Error = "VSIM argument is required"
	errUnknownIn      schema.Error = "Unknown argument `%.128s` in %s"
	errUnknownClause  schema.Error = "%.128s: Unknown argument"
	errInvalidChoice  schema.Error = "%s: Invalid value for argument"
	errInvalidValue   schema.Error = "Invalid %s value"
	errNoValue        schema.Error = "Missing argument value for %s"
	errRequired       schema.Error = "Missing required argument %s"
	errInvalidCount   schema.Error = "Invalid argument count: expected an unsigned integer"
	errFewArguments   schema.Error = "Expected arguments %d, but %d were provided"
	errNoFilterCount  schema.Error = "Missing argument count for FILTER"
	errFewInFilter    schema.Error = "Not enough arguments in FILTER, specified %d but provided only %d"
	errVectorField    schema.Error = "Missing @ prefix for vector field name"
	errVectorArgument schema.Error = "Invalid vector argument, expected a parameter name starting with $"
	errSortPrefix     schema.Error = "Missing prefix: name requires '@' prefix, JSON path require '$' prefix, got: %.128s in SORTBY"
	errHybridExplain  schema.Error = "EXPLAINSCORE is not yet supported by FT.HYBRID"
	errBatchOfAdHoc   schema.Error = "Error parsing vector similarity parameters: 'batch size' is irrelevant for the selected policy"
	errPolicyOfRange  schema.Error = "Error parsing vector similarity parameters: hybrid query attributes were sent for a non-hybrid query"
	errHybridDialect  schema.Error = "DIALECT is not supported in FT.HYBRID or any of its subqueries. " +
		"Please check the documentation on search-default-dialect configuration."
)

// ErrChanging is the reply if the groups disagree about an index or the settings. The server retries the command.
const ErrChanging schema.Error = "TRYAGAIN The index is being changed, or its keys are moving"

// The errors for which Redis has no text that fits.
const (
	errLongName     schema.Error = "ERR a name, path or tag is limited to %d bytes"
	errExpected     schema.Error = "ERR syntax error: expected %s"
	errHybridOption schema.Error = "ERR unknown argument `%.128s` for %s"
	errCursorItems  schema.Error = "ERR WITHCURSOR cannot be combined with NOCONTENT, WITHSCORES or similar options"
	errHybridVector schema.Error = "ERR only VSIM of FT.HYBRID may yield distances"
)

// isOwnLimit reports whether an error rejects a request that Redis would accept.
func isOwnLimit(text string) bool {
	isLike := func(format schema.Error) bool {
		start, _, _ := strings.Cut(string(format), "%")
		return strings.HasPrefix(text, start)
	}
	return isLike(schema.OwnCode) && !isLike(errExpected) && !isLike(errHybridOption)
}
