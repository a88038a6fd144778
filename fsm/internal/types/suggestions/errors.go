package suggestions

// The errors for clients. As in Redis, most do not begin with an error code such as ERR.
const (
	// FT.SUGADD
	errScore     = "ERR invalid score"
	errNaN       = "ERR resulting score is not a number (NaN)"
	errNoPayload = "Invalid payload: Expected an argument, but none provided"
	errEmptyText = "ERR a suggestion must not be empty"
	errLongText  = "ERR a suggestion can have at most 255 characters and 512 bytes"
	errTextBytes = "ERR a suggestion must be valid UTF-8 without zero bytes"

	// FT.SUGGET
	errPrefixBytes      = "Invalid query length"
	errPrefixCharacters = "Invalid query"
	errNoMax            = "MAX: Expected an argument, but none provided"
	errMaxType          = "MAX: Could not convert argument to expected type"
	errMaxRange         = "MAX: Value is outside acceptable bounds"
)

func errAddOption(option string) string { return "Unknown argument `" + option + "`" }
func errGetOption(option string) string { return "Unrecognized argument: " + option }
