package uploads

// IsLast reports whether name is the command of an upload's final item, which runs an item that only the state has.
func IsLast(name []byte) bool { return string(name) == nameRunParts }
