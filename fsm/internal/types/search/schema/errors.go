package schema

import "fmt"

// An Error is the whole text of an error reply.
type Error string

// Error returns the text.
func (e Error) Error() string { return string(e) }

// With treats e as a format string for package fmt, and returns it formatted with args.
func (e Error) With(args ...any) Error { return Error(fmt.Sprintf(string(e), args...)) }

// OwnCode begins the errors that Redis does not have. Its own errors have no code.
const OwnCode = "ERR "

// ErrUnsupported is the error for a Redis feature that is not supported. Pass the name of the feature to With.
const ErrUnsupported Error = "ERR %s is not supported"

// Redis' errors.
const (
	errNoSchema        Error = "No schema found"
	errNoFields        Error = "Fields arguments are missing"
	errUnknownArgument Error = "Unknown argument `%s`"
	errRuleType        Error = "Invalid rule type: %s"
	errLanguage        Error = "Invalid language"
	errScore           Error = "Invalid score"
	errFilter          Error = "Invalid expression: %s"
	errPath            Error = "Invalid JSONPath '%s' in attribute '%s' in index '%s'"
	errIndexAll        Error = "Invalid argument for `INDEXALL`, use ENABLE/DISABLE"
	errAlterSchema     Error = "ALTER must be followed by SCHEMA"
	errAlterAction     Error = "Unknown action passed to ALTER SCHEMA"

	errMissing Error = "Bad arguments for %s: Expected an argument, but none provided"
	errConvert Error = "Bad arguments for %s: Could not convert argument to expected type"
	errBounds  Error = "Bad arguments for %s: Value is outside acceptable bounds"
	errUnknown Error = "Bad arguments for %s: Unknown argument"

	errEmptyName      Error = "Field name cannot be empty"
	errNoType         Error = "Field `%s` does not have a type"
	errFieldType      Error = "Invalid field type for field `%s`"
	errSeparator      Error = "Tag separator must be a single character. Got `%s`"
	errNoIndexMissing Error = "'Field cannot be defined with both `NOINDEX` and `INDEXMISSING` `%s` '"
	errNoMatcher      Error = "PHONETIC requires an argument"
	errMatcher        Error = "Matcher Format: <2 chars algorithm>:<2 chars language>. Support algorithms: double metaphone (dm). " +
		"Supported languages: English (en), French (fr), Portuguese (pt) and Spanish (es)"
	errFieldLimit Error = "Schema is limited to %d fields"
	errTextLimit  Error = "Schema is limited to %d TEXT fields"

	errThreshold       Error = "Invalid TRAINING_THRESHOLD: cannot be lower than DEFAULT_BLOCK_SIZE (%d)"
	errNoCompression   Error = "TRAINING_THRESHOLD is irrelevant when compression was not requested"
	errNoLeanVec       Error = "REDUCE is irrelevant when compression is not of type LeanVec"
	errVectorOption    Error = "Bad arguments for algorithm %s: %s"
	errVectorMandatory Error = "Missing mandatory parameter: cannot create %s index without specifying %s argument"
	errVectorCount     Error = "Bad number of arguments for vector similarity index: got %d but expected even number as algorithm " +
		"parameters (should be submitted as named arguments)"
)

// The errors that Redis does not have.
const (
	errVectorLimit  Error = "ERR %s"
	errLongArgument Error = "ERR an argument of an index definition is limited to %d bytes"
	errOptionAsName Error = "ERR the field `%s` cannot be added, because the last field has an option of that name"

	errMaxWork = "ERR the paths and the filter of an index are limited to %d units of work"
)

// A DuplicateError says that the name of a field is taken.
type DuplicateError struct{ Name string }

// Error returns Redis' message.
func (e DuplicateError) Error() string { return "Duplicate field in schema - " + e.Name }
