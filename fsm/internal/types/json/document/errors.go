package document

import "errors"

// An Error is a reply to a client.
type Error string

func (e Error) Error() string { return string(e) }

// ErrNotUTF8 is the error for text or a path that is not valid UTF-8.
const ErrNotUTF8 Error = "Couldn't parse as UTF-8 string"

// errFloatRange is the start of Editor.Round's error message. The name of the format is appended to it.
const errFloatRange = "value out of range for "

// Errors in JSON text, with Redis' wording. parser.fail appends the line and the column.
const (
	errEndInValue      = "EOF while parsing a value"
	errEndInString     = "EOF while parsing a string"
	errEndInArray      = "EOF while parsing a list"
	errEndInObject     = "EOF while parsing an object"
	errNoValue         = "expected value"
	errWord            = "expected ident"
	errNoColon         = "expected `:`"
	errNoCommaInArray  = "expected `,` or `]`"
	errNoCommaInObject = "expected `,` or `}`"
	errNoName          = "key must be a string"
	errTrailingComma   = "trailing comma"
	errTrailing        = "trailing characters"
	errNumber          = "invalid number"
	errNumberRange     = "number out of range"
	errControl         = `control character (\u0000-\u001F) found while parsing a string`
	errEscape          = "invalid escape"
	errSurrogate       = "lone leading surrogate in hex escape"
	errNoSurrogate     = "unexpected end of hex escape"
	errNesting         = "recursion limit exceeded"
)

// Errors in a value in an RDB file.
var (
	errVersion   = errors.New("unknown version")
	errMalformed = errors.New("malformed document")
	errNotJSON   = errors.New("the document has a value that JSON cannot express")
	errTooDeep   = errors.New("the document has more than 128 levels")
	errTooLarge  = errors.New("the document is larger than 80 MB")
)
