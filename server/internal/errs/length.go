package errs

import "fmt"

// TooLong returns the error for a command or a transaction whose size, in bytes, exceeds the limit that the named parameter sets.
func TooLong(parameter string, size, limit int64) string {
	return fmt.Sprintf("TOOLARGE the command is longer than %s; it was not applied. It has %d bytes, and the limit is %d",
		parameter, size, limit)
}

// PatternTooSlow returns PatternLong followed by the length of the pattern and the number of channels that it was matched against.
func PatternTooSlow(bytes, channels int) string {
	return fmt.Sprintf("%s: it has %d bytes, there are %d channels, and the limit is about two seconds", PatternLong, bytes, channels)
}
