package prompt

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/observe"
	"github.com/redraftdb/redraft/fsm/command"
)

// ShownBytes is roughly how much of a reply is shown.
const ShownBytes = 64 << 10

// Format returns the reply to a command as printable lines, in the style of redis-cli. A report of several lines, such as that of INFO,
// keeps its lines. Data is always quoted.
func Format(spec *command.Spec, r observe.Reply) string {
	var b strings.Builder
	if r.Kind == observe.StringReply && len(spec.Keys) == 0 && strings.Contains(r.Text, "\n") {
		for line := range strings.Lines(r.Text) {
			b.WriteString(observe.Printable(strings.TrimRight(line, "\r\n")) + "\n")
		}
		b.WriteString(omission(r))
	} else {
		write(&b, r, "")
	}
	return strings.TrimSuffix(b.String(), "\n")
}

// write writes a reply. All its lines but the first begin with indent.
func write(b *strings.Builder, r observe.Reply, indent string) {
	if len(r.Elements) == 0 {
		b.WriteString(scalar(r) + "\n")
	}
	for i, element := range r.Elements {
		if i > 0 {
			b.WriteString(indent)
		}
		if b.Len() > ShownBytes {
			fmt.Fprintf(b, "… (%d more)\n", len(r.Elements)-i)
			return
		}
		label := fmt.Sprintf("%*d) ", len(strconv.Itoa(len(r.Elements))), i+1)
		b.WriteString(label)
		write(b, element, indent+strings.Repeat(" ", len(label)))
	}
}

func scalar(r observe.Reply) string {
	text := observe.Printable(r.Text)
	switch r.Kind {
	case observe.NullReply:
		return "(nil)"
	case observe.ArrayReply:
		return "(empty array)"
	case observe.ErrorReply:
		return "(error) " + text
	case observe.IntegerReply:
		return "(integer) " + text
	case observe.StringReply:
		return `"` + strings.ReplaceAll(text, `"`, `\"`) + `"` + omission(r)
	}
	return text
}

func omission(r observe.Reply) string {
	if r.Omitted == 0 {
		return ""
	}
	return fmt.Sprintf("… (%d more bytes)", r.Omitted)
}
