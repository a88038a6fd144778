package keyspace

// Type is the type of a value. The numbers must be the same as in Redis, because DEBUG DIGEST hashes them.
type Type uint8

// The data types.
const (
	TypeString Type = 0
	TypeList   Type = 1
	TypeSet    Type = 2
	TypeZSet   Type = 3
	TypeHash   Type = 4
	TypeModule Type = 5 // any module.Value
	TypeStream Type = 6
)

// String returns the word that TYPE returns, except for TypeModule; see Database.TypeName.
func (t Type) String() string {
	switch t {
	case TypeList:
		return "list"
	case TypeSet:
		return "set"
	case TypeZSet:
		return "zset"
	case TypeHash:
		return "hash"
	case TypeModule:
		return "module"
	case TypeStream:
		return "stream"
	}
	return "string"
}

// An Encoding says how a value is stored. The high four bits hold the data type, and the low four bits hold the form that OBJECT ENCODING
// reports.
type Encoding uint8

// The forms of OBJECT ENCODING.
const (
	formInt = iota + 1
	formEmbstr
	formRaw
	formListpack
	formHashtable
	formQuicklist
	formIntset
	formSkiplist
	formStream
	formListpackEx        // a listpack with field deadlines
	formExpiringHashtable // a hash table with field deadlines
)

const (
	encodingInt          = Encoding(TypeString<<4 | formInt) // eight bytes, a 64-bit integer
	encodingEmbstr       = Encoding(TypeString<<4 | formEmbstr)
	encodingRaw          = Encoding(TypeString<<4 | formRaw)
	encodingList         = Encoding(TypeList<<4 | formQuicklist) // a listpack, or a value.Quicklist
	encodingListPack     = Encoding(TypeList<<4 | formListpack)
	encodingSetPack      = Encoding(TypeSet<<4 | formListpack)
	encodingIntset       = Encoding(TypeSet<<4 | formIntset)
	encodingSet          = Encoding(TypeSet<<4 | formHashtable)
	encodingHashPack     = Encoding(TypeHash<<4 | formListpack)
	encodingHash         = Encoding(TypeHash<<4 | formHashtable)
	encodingExpiringPack = Encoding(TypeHash<<4 | formListpackEx)
	encodingExpiringHash = Encoding(TypeHash<<4 | formExpiringHashtable)
	encodingZSetPack     = Encoding(TypeZSet<<4 | formListpack)
	encodingZSet         = Encoding(TypeZSet<<4 | formSkiplist)
	encodingModule       = Encoding(TypeModule<<4 | formRaw)
	encodingStream       = Encoding(TypeStream<<4 | formStream)
)

func (e Encoding) typ() Type { return Type(e >> 4) }

// String returns the word that OBJECT ENCODING returns.
func (e Encoding) String() string {
	return [16]string{
		formInt:       "int",
		formEmbstr:    "embstr",
		formRaw:       "raw",
		formListpack:  "listpack",
		formHashtable: "hashtable",
		formQuicklist: "quicklist",
		formIntset:    "intset",
		formSkiplist:  "skiplist",
		formStream:    "stream",

		formListpackEx:        "listpackex",
		formExpiringHashtable: "hashtable",
	}[e&15]
}

// Name is like String, for a cluster with the given limits. Unless ListLimits.Listpack is set, it calls every list a quicklist,
// as Redis 7.0 does.
func (e Encoding) Name(limits Limits) string {
	if e == encodingListPack && !limits.List.Listpack {
		e = encodingList
	}
	return e.String()
}

// expiring reports whether a value is a hash with room for field deadlines.
func (e Encoding) expiring() bool { return e == encodingExpiringPack || e == encodingExpiringHash }
