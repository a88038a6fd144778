package push

import "github.com/redraftdb/redraft/server/resp"

// Message is a message for several clients. It is encoded once per protocol version that they speak. Only one goroutine may use it at a
// time.
type Message struct {
	encode  func(w *resp.Writer)
	encoded [2][]byte // in RESP2 and RESP3; nil until needed
	size    int       // a lower bound on the length of either encoding
}

// NewMessage returns a message whose bytes are written by the function encode. encode is called at most once per protocol version, by
// Bytes.
func NewMessage(encode func(w *resp.Writer)) *Message { return &Message{encode: encode} }

// minLargeSize is the size at which a message counts as large.
const minLargeSize = 256 << 10

// NewSizedMessage is like NewMessage, for a message whose strings total size bytes.
func NewSizedMessage(size int, encode func(w *resp.Writer)) *Message {
	return &Message{encode: encode, size: size}
}

// IsLarge reports whether the outboxes share the message instead of copying it. Outbox.Push encodes a large message only if the client has
// room for it.
func (m *Message) IsLarge() bool { return m.size >= minLargeSize }

// Bytes returns the encoded message. The caller must not change it.
func (m *Message) Bytes(resp3 bool) []byte {
	i, version := 0, 2
	if resp3 {
		i, version = 1, 3
	}
	if m.encoded[i] == nil {
		w := &resp.Writer{}
		w.SetProtocol(version)
		m.encode(w)
		m.encoded[i] = w.Buf
	}
	return m.encoded[i]
}
