package json

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/json/document"
	"github.com/redraftdb/redraft/fsm/internal/types/json/jsonpath"
)

// Redis' errors, spelled exactly as in Redis. Some do not begin with an error code such as ERR.
const (
	errSyntax     document.Error = call.ErrSyntax
	errWrongType  document.Error = "Existing key has wrong Redis type"
	errNoKey      document.Error = "ERR could not perform this operation on a key that doesn't exist"
	errNotInteger document.Error = "Couldn't parse as integer"
	errNotAtRoot  document.Error = "ERR new objects must be created at the root"
	errNotStatic  document.Error = "Err wrong static path"
	errNoElement  document.Error = "ERR array index out of range"
	errBounds     document.Error = "ERR index out of bounds"
	errTooDeep    document.Error = "ERR recursion limit exceeded"

	errNoPath   document.Error = "ERR Path does not exist"
	errNoArray                 = errNoPath + " or not an array"
	errNoObject                = errNoPath + " or not an object"
	errNoString                = errNoPath + " or not a string"
	errNoBool                  = errNoPath + " or not a bool"
	errNoNumber                = errNoPath + " or does not contains a number"

	errExpected       document.Error = "WRONGTYPE wrong type of path value - expected "
	errExpectedArray                 = errExpected + "array"
	errExpectedObject                = errExpected + "object"
	errExpectedString                = errExpected + "string"

	errOperand   document.Error = "bad input number"
	errNotFinite document.Error = "ERR result is not a number"
	errOverflow  document.Error = "ERR numeric overflow"

	errInputFormat  document.Error = "ERR wrong format"
	errFloatFormat  document.Error = "ERR invalid FPHA type"
	errReplyFormat  document.Error = "ERR wrong reply format"
	errFormatRESP2  document.Error = "ERR FORMAT argument is not supported on RESP2"
	errFormatLegacy document.Error = "Legacy paths are supported only with FORMAT STRINGS"
)

// The errors that Redis does not have.
const (
	errTooLarge  document.Error = "ERR the document would be larger than 80 MB"
	errLongReply document.Error = "ERR the reply would be longer than 512 MB"
	errBSON      document.Error = "ERR FORMAT BSON is not supported"
)

// refuse answers with an error. One that Redis does not have rolls back the script or transaction.
func refuse(ctx *call.Context, err error) {
	text := err.Error()
	ctx.Fail(text, string(errTooLarge), string(errLongReply), string(errBSON))
	if jsonpath.IsUnsupported(text) {
		ctx.ExceedLimit(text)
	}
}

func errArity(ctx *call.Context) error { return document.Error(call.ErrArity(ctx.Name())) }
