package datatype

// Examples are valid uses of a type's commands. The tests that try every command need them to get past the checks of arguments. In a line,
// spaces separate the words, the word KEY stands for a key, and a # stands for the number of an element.
type Examples struct {
	Create string // makes the value at KEY; empty if Add does that
	Add    string // adds an element to the value at KEY
	// Arguments has suitable values for the arguments with these names in the usage lines.
	Arguments map[string][]string
	// Calls has, for the commands with these names, whole lines of arguments that fit together.
	Calls map[string][]string

	// Before has, for the commands with these names, the lines that must run first if the command is to succeed. In these lines, $1 and $2
	// stand for the command's first two arguments. They may fail.
	Before map[string][]string
}
