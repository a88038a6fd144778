package expr

import "fmt"

// A replyError is an error whose text is the whole reply to a client.
type replyError string

func (e replyError) Error() string { return string(e) }

const (
	errNotNumeric      replyError = "Could not convert value to a number"
	errNotComparable   replyError = "Error converting string"
	errFormatEnd       replyError = "Bad format string!"
	errFormatArguments replyError = "Not enough arguments for format"
	errFormatVerb      replyError = "Unknown format specifier passed"
	errTooComplex      replyError = "ERR the expression is too long or nested too deeply"
	errTooManyBytes    replyError = "ERR the strings of the expression are too long"
)

// A missingError reports that an expression used a property that has no value. The string is the name of the property.
type missingError string

func (name missingError) Error() string {
	return fmt.Sprintf("Could not find the value for a parameter name, consider using EXISTS if applicable for %.128s", string(name))
}

func errorf(format string, args ...any) error { return replyError(fmt.Sprintf(format, args...)) }

func errSyntax(t token) error {
	return errorf("Syntax error at offset %d near '%.128s'", t.offset, t.text)
}
func errSymbol(name string) error   { return errorf("Unknown symbol '%.128s'", name) }
func errFunction(name string) error { return errorf("Unknown function name '%.128s'", name) }
func errToNumber(s string) error    { return errorf("to_number: cannot convert string '%.128s'", s) }
func errTimeVerb(verb byte) error {
	return errorf("ERR %%%c is not supported in this format of a time", verb)
}

func errArgumentType(name string, i int) error {
	return errorf("Invalid type for argument %d in function '%s'", i, name)
}

func errArgumentCount(f *function, n int) error {
	if f.minArgs == f.maxArgs {
		return errorf("Function '%s' expects %d arguments, but got %d", f.name, f.minArgs, n)
	}
	return errorf("Function '%s' expects between %d and %d arguments, but got %d", f.name, f.minArgs, f.maxArgs, n)
}
