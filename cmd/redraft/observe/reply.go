package observe

// A ReplyKind is a RESP2 data type.
type ReplyKind byte

// The kinds of replies.
const (
	NullReply    ReplyKind = 0
	StatusReply  ReplyKind = '+'
	ErrorReply   ReplyKind = '-'
	IntegerReply ReplyKind = ':'
	StringReply  ReplyKind = '$'
	ArrayReply   ReplyKind = '*'
)

// A Reply is the answer to Conn.Do, or an element of it.
type Reply struct {
	Kind     ReplyKind
	Text     string // as the node sent it, so it may not be printable
	Omitted  int64  // how many bytes of a long string were cut off after Text
	Elements []Reply
}

// Do sends any command, and truncates each string in the reply to maxBytes. An error reply is also returned as a Refusal. Do fails if the
// reply takes more than five seconds, or more than a few megabytes of memory.
func (c *Conn) Do(maxBytes int64, words ...string) (Reply, error) {
	v, err := c.do(maxBytes, words...)
	return v.reply(), err
}

func (v value) reply() Reply {
	r := Reply{Kind: v.kind, Text: v.text, Omitted: max(0, v.size-int64(len(v.text)))}
	if refusal, ok := v.err.(Refusal); ok {
		r.Text = string(refusal)
	}
	for _, element := range v.list {
		r.Elements = append(r.Elements, element.reply())
	}
	return r
}
