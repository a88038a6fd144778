package commandinfo

import "strings"

// QuotedBytes limits how many bytes of a client's arguments are quoted in an error.
const QuotedBytes = 128

// UnknownCommand returns the error for a command that does not exist. It quotes the command and its first few arguments.
func UnknownCommand(args [][]byte) string {
	var b strings.Builder
	b.WriteString("ERR unknown command '")
	b.WriteString(CText(args[0], QuotedBytes))
	b.WriteString("', with args beginning with: ")
	for used, i := 0, 1; i < len(args) && used < QuotedBytes; i++ {
		word := "'" + CText(args[i], QuotedBytes-used) + "' "
		b.WriteString(word)
		used += len(word)
	}
	return b.String()
}

// UnknownSubcommand returns the error for a word that is not a subcommand of a container command, such as CONFIG.
func UnknownSubcommand(container string, word []byte) string {
	return "ERR unknown subcommand '" + CText(word, QuotedBytes) + "'. Try " + strings.ToUpper(container) + " HELP."
}

// CText returns at most n bytes of b, stopping at the first NUL, like C's %.*s format.
func CText(b []byte, n int) string {
	if len(b) > n {
		b = b[:n]
	}
	s := string(b)
	if i := strings.IndexByte(s, 0); i >= 0 {
		s = s[:i]
	}
	return s
}
