package changefeed

import (
	"encoding/binary"
	"math"

	"github.com/redraftdb/redraft/fsm/wire"
)

// A Kind says what a record is about. The numbers are stored on disk.
type Kind byte

// The kinds up to Swap are changes. The others are markers, which let a consumer follow the slots and the transactions of a sharded
// cluster.
const (
	Write  Kind = iota + 1 // a command has changed a key
	Expire                 // a key or some of its fields expired
	Evict                  // a key was evicted
	Copy                   // an existing key, copied as part of a Page
	Flush                  // a database was emptied
	Swap                   // the databases DB and OtherDB were swapped

	Gave    // this group has given the slots of Move away
	Took    // this group has taken the slots of Move
	Added   // in group 0: Move.Group was added to the cluster map
	Opened  // in group 0: Move.Group has received its first slots
	Dropped // in group 0: Move.Group has left the map, and Move was its last move

	End // this group has no more changes of Transaction
)

// IsChange reports whether records of the kind are shown to all consumers.
func (k Kind) IsChange() bool { return k <= Swap }

// HasKey reports whether a change of the kind concerns one key.
func (k Kind) HasKey() bool { return k <= Copy }

// String returns the name that consumers see.
func (k Kind) String() string {
	return [...]string{"", "write", "expire", "evict", "copy", "flush", "swap", "gave", "took", "added", "opened", "dropped", "end"}[k]
}

// A Transaction identifies a transaction that spans groups, in the feeds of all of them. The zero value stands for no such transaction.
type Transaction struct {
	Serial      uint64 // the coordinator's time in microseconds; not 0
	Coordinator uint64
}

// A Record is a change or a marker.
type Record struct {
	Kind Kind
	// Back is the distance in bytes to the first record of the same command, transaction or script. It is 0 for that record.
	Back        uint64
	Time        int64 // ms since the epoch
	DB, OtherDB int
	Key         []byte
	Commands    Commands
	Move        Move // only for a marker other than End; apart from Move, such a marker uses only Kind, Time and History
	// Transaction is set for End, and for the changes that a part of a transaction across groups has made.
	Transaction Transaction
	Groups      []int // only for End: all groups of the transaction, in ascending order
	// History identifies the feed before the record. Decode sets it, and a Writer ignores it.
	History History
}

// These bits of the kind byte say what follows it.
const (
	hasHistory     = 0x80
	hasTransaction = 0x40
)

// appendHead appends everything that precedes the bytes of the key, or the groups of End.
func (r *Record) appendHead(b []byte, h History) []byte {
	first := len(b)
	b = append(b, byte(r.Kind))
	if h != 0 {
		b[first] |= hasHistory
		b = binary.LittleEndian.AppendUint32(b, uint32(h))
	}
	if t := r.Transaction; t.Serial != 0 {
		b[first] |= hasTransaction
		b = binary.AppendUvarint(binary.AppendUvarint(b, t.Serial), t.Coordinator)
	}
	if r.Kind == End {
		return binary.AppendUvarint(binary.AppendUvarint(b, uint64(r.Time)), uint64(len(r.Groups)))
	}
	if !r.Kind.IsChange() {
		b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(r.Move.Group)), r.Move.Attempt)
		if h != 0 { // without the time, two histories that add and drop the same group would look alike, even if its changes differed
			b = binary.AppendUvarint(b, uint64(r.Time))
		}
		return b
	}
	b = binary.AppendUvarint(b, r.Back)
	b = binary.AppendUvarint(b, uint64(r.Time))
	b = binary.AppendUvarint(b, uint64(r.DB))
	if r.Kind == Swap {
		b = binary.AppendUvarint(b, uint64(r.OtherDB))
	}
	return binary.AppendUvarint(b, uint64(len(r.Key)))
}

// Decode reads the joined pieces of a record, and reports whether they are valid. Key and Commands are slices of b. Given only
// the first piece, it still sets the fields that precede the key.
func (r *Record) Decode(b []byte) bool {
	in := wire.NewReader(b)
	number := func() int { return int(min(in.Uvarint(), math.MaxInt32)) }
	first := in.Byte()
	*r = Record{Kind: Kind(first &^ (hasHistory | hasTransaction))}
	if first&hasHistory != 0 {
		r.History = History(binary.LittleEndian.Uint32([]byte{in.Byte(), in.Byte(), in.Byte(), in.Byte()}))
	}
	if first&hasTransaction != 0 {
		r.Transaction = Transaction{in.Uvarint(), in.Uvarint()}
		if r.Transaction.Serial == 0 {
			return false
		}
	}
	if r.Kind == End {
		r.Time = int64(in.Uvarint())
		for n := in.Uvarint(); n > 0 && !in.Failed(); n-- {
			r.Groups = append(r.Groups, number())
		}
		return in.Done() && r.Transaction.Serial != 0
	}
	if !r.Kind.IsChange() {
		r.Move = Move{number(), in.Uvarint()}
		if r.History != 0 {
			r.Time = int64(in.Uvarint())
		}
		return in.Done() && r.Kind <= Dropped
	}
	r.Back = in.Uvarint()
	r.Time = int64(in.Uvarint())
	r.DB = number()
	if r.Kind == Swap {
		r.OtherDB = number()
	}
	r.Key = in.Bytes()
	r.Commands = in.Rest()
	return in.Done() && r.Kind >= Write
}

// Commands is a concatenation of Redis commands. Each consists of its word count, followed by the words as byte strings of package wire.
type Commands []byte

// Append appends a command, with its name in upper case.
func (c Commands) Append(name string, args ...[]byte) Commands {
	c = append(binary.AppendUvarint(c, uint64(1+len(args))), byte(len(name)))
	for i := range len(name) {
		letter := name[i]
		if 'a' <= letter && letter <= 'z' {
			letter -= 'a' - 'A'
		}
		c = append(c, letter)
	}
	for _, a := range args {
		c = wire.AppendBytes(c, a)
	}
	return c
}

// Next appends the words of the first command to words, and returns the other commands. It returns nil for both if c is empty or invalid.
func (c Commands) Next(words [][]byte) (_ [][]byte, rest Commands) {
	in := wire.NewReader(c)
	n := in.Uvarint()
	for i := uint64(0); i < n && !in.Failed(); i++ {
		words = append(words, in.Bytes())
	}
	if n == 0 || in.Failed() {
		return nil, nil
	}
	return words, in.Rest()
}

// Len returns the number of valid commands.
func (c Commands) Len() (n int) {
	for in := wire.NewReader(c); in.Len() > 0; {
		for words := in.Uvarint(); words > 0 && !in.Failed(); words-- {
			in.Bytes()
		}
		if !in.Failed() {
			n++
		}
	}
	return n
}
