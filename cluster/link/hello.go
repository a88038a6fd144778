package link

import (
	"encoding/binary"
	"fmt"
	"io"
)

// The messages of the handshake. Numbers are big-endian.
const (
	magic           = "rdft"
	protocolVersion = 1

	maxHelloSize    = 1024 // in bytes, including the header
	maxClusterID    = 64
	maxNodeID       = 255
	maxGroup        = 1<<16 - 1
	nonceSize       = 32
	helloHeaderSize = len(magic) + 1 + 2 // magic, version, length of the rest
)

// purpose says what a connection is for.
type purpose byte

const (
	purposeRaft    purpose = 1 // a byte stream for one group's Raft transport
	purposeCalls   purpose = 2 // calls of all groups
	purposeSession purpose = 3 // a byte stream for a relayed session
)

// hello is how each end introduces itself in the handshake. The listener repeats the purpose and the group of the dialer.
type hello struct {
	purpose purpose
	group   uint16
	cluster string // cluster id; empty if not known yet
	node    string // node id
	nonce   [nonceSize]byte
}

// append appends the encoded hello, without a header, to dst.
func (h *hello) append(dst []byte) []byte {
	dst = append(dst, byte(h.purpose))
	dst = binary.BigEndian.AppendUint16(dst, h.group)
	dst = append(dst, byte(len(h.cluster)))
	dst = append(dst, h.cluster...)
	dst = append(dst, byte(len(h.node)))
	dst = append(dst, h.node...)
	return append(dst, h.nonce[:]...)
}

// encode returns the hello with the header that the dialer sends.
func (h *hello) encode() []byte {
	rest := h.append(nil)
	out := append([]byte(magic), protocolVersion)
	out = binary.BigEndian.AppendUint16(out, uint16(len(rest)))
	return append(out, rest...)
}

// parseHello decodes the output of append. It fails if bytes are missing or left over.
func parseHello(b []byte) (hello, error) {
	var h hello
	if len(b) < 3 {
		return h, errProtocol
	}
	h.purpose = purpose(b[0])
	h.group = binary.BigEndian.Uint16(b[1:])
	b = b[3:]
	var okCluster, okNode bool
	h.cluster, b, okCluster = cutString(b, maxClusterID)
	h.node, b, okNode = cutString(b, maxNodeID)
	known := h.purpose == purposeRaft || h.purpose == purposeCalls || h.purpose == purposeSession
	if !okCluster || !okNode || !known || h.node == "" || len(b) != nonceSize {
		return h, errProtocol
	}
	copy(h.nonce[:], b)
	return h, nil
}

// cutString splits b after a string that is preceded by its length in one byte.
func cutString(b []byte, limit int) (s string, rest []byte, ok bool) {
	if len(b) == 0 || int(b[0]) > limit || len(b) < 1+int(b[0]) {
		return "", nil, false
	}
	n := 1 + int(b[0])
	return string(b[1:n]), b[n:], true
}

// readHello reads the dialer's hello. It also returns the raw bytes, which the proofs need. It reads at most maxHelloSize bytes, and stops
// after the header if the header does not belong to this protocol.
func readHello(r io.Reader) (h hello, wire []byte, err error) {
	wire = make([]byte, helloHeaderSize, maxHelloSize)
	if _, err := io.ReadFull(r, wire); err != nil {
		return h, nil, err
	}
	if string(wire[:len(magic)]) != magic {
		return h, nil, errProtocol
	}
	if v := wire[len(magic)]; v != protocolVersion {
		return h, nil, versionError(v)
	}
	size := int(binary.BigEndian.Uint16(wire[len(magic)+1:]))
	return readHelloBody(r, wire, size)
}

// readHelloBody reads a hello of size bytes that follows the given header. It also returns the raw bytes, including the header.
func readHelloBody(r io.Reader, header []byte, size int) (hello, []byte, error) {
	n := len(header)
	if n+size > maxHelloSize {
		return hello{}, nil, errProtocol
	}
	wire := append(header, make([]byte, size)...)
	if _, err := io.ReadFull(r, wire[n:]); err != nil {
		return hello{}, nil, err
	}
	h, err := parseHello(wire[n:])
	return h, wire, err
}

// replyCode is the first byte of each message from the listener. It is codeOK, or the reason for refusing the dialer.
type replyCode byte

const (
	codeOK      replyCode = 0
	codeVersion replyCode = 1 // the second byte is the version of the listener
	codeCluster replyCode = 2
	codeSecret  replyCode = 3
	codeGroup   replyCode = 4

	refusalSize = 2 // a code and one byte
)

// codeOf returns the code that tells the dialer about an error. It returns false for errors that the dialer is not told about.
func codeOf(err error) (replyCode, bool) {
	refusal, ok := err.(*refusalError)
	if !ok {
		return 0, false
	}
	switch refusal.reason {
	case ErrVersion:
		return codeVersion, true
	case ErrCluster:
		return codeCluster, true
	case ErrSecret:
		return codeSecret, true
	case ErrGroup:
		return codeGroup, true
	}
	return 0, false
}

// errorOf returns the error for a refusal that was received. peerVersion is the refusal's second byte.
func errorOf(code replyCode, peerVersion byte) error {
	switch code {
	case codeVersion:
		return versionError(peerVersion)
	case codeCluster:
		return &refusalError{reason: ErrCluster}
	case codeSecret:
		return &refusalError{reason: ErrSecret}
	case codeGroup:
		return &refusalError{reason: ErrGroup}
	}
	return &refusalError{reason: errProtocol, detail: fmt.Sprintf("it refused with code %d", code)}
}

// versionError returns the error for a peer with another version of the protocol.
func versionError(theirs byte) error {
	return &refusalError{
		reason: ErrVersion,
		detail: fmt.Sprintf("it speaks protocol version %d, this node version %d", theirs, protocolVersion),
	}
}
