package snapshot

import "strconv"

// Type is the type of a key: its data type and the form of its value. The low 8 bits are the type byte in the file.
type Type uint16

// The types of version 10, with their numbers in the file. 8 was never used.
const (
	TypeString           Type = 0
	TypeList             Type = 1 // strings
	TypeSet              Type = 2 // strings
	TypeZSet             Type = 3 // strings and scores as text
	TypeHash             Type = 4 // pairs of strings
	TypeZSet2            Type = 5 // strings and scores as binary doubles
	TypeModulePreGA      Type = 6
	TypeModule2          Type = 7
	TypeHashZipmap       Type = 9
	TypeListZiplist      Type = 10
	TypeSetIntset        Type = 11
	TypeZSetZiplist      Type = 12
	TypeHashZiplist      Type = 13
	TypeListQuicklist    Type = 14 // ziplists
	TypeStreamListpacks  Type = 15
	TypeHashListpack     Type = 16
	TypeZSetListpack     Type = 17
	TypeListQuicklist2   Type = 18 // listpacks and plain elements
	TypeStreamListpacks2 Type = 19 // with the fields that 7.0 added
)

// The types of version 11, and those that only Redis has.
const (
	TypeSetListpack         Type = 20
	TypeStreamListpacks3    Type = 21 // with the active times of consumers
	TypeHashMetadataPreGA   Type = 22 // type 24, as the release candidates of 7.4 wrote it
	TypeHashListpackExPreGA Type = 23 // type 25, as those release candidates wrote it
	TypeHashMetadata        Type = 24 // deadlines, fields and values
	TypeHashListpackEx      Type = 25 // a listpack of fields, values and deadlines
	TypeStreamListpacks4    Type = 26 // with idempotent producers
	TypeStreamListpacks5    Type = 27 // with pending entries that have no consumer
	TypeArray               Type = 28
	TypeHashTemplatePack    Type = 29 // the names of the fields, and a listpack of values
	TypeHashTemplatePackRef Type = 30 // a listpack of a template's id and values
	TypeHashTemplate        Type = 31 // the names of the fields, and values
	TypeHashTemplateRef     Type = 32 // a template's id, and values
	TypeBitmap              Type = 33
	TypeSetListpackEx       Type = 34 // a listpack of members and deadlines
	TypeSetMetadata         Type = 35 // deadlines and members
	TypeRateLimiter         Type = 36
)

// The types that only Valkey has. Redis uses their numbers for other types.
const (
	TypeValkeyHash     = valkeyType | 22 // fields, values and deadlines
	TypeValkeyPathHash = valkeyType | 23
	TypeValkeySet      = valkeyType | 24 // with member deadlines

	valkeyType Type = 1 << 8
	noType     Type = 255 // stands for a byte that is not a type
)

// typeIn returns the type that the byte b stands for in the given RDB version. ok is false if the byte is not a type.
func typeIn(version int, b byte) (t Type, ok bool) {
	t = Type(b)
	switch {
	case t <= TypeStreamListpacks2:
		return t, t <= TypeModule2 || t >= TypeHashZipmap
	case t <= TypeStreamListpacks3:
		return t, version >= versionRedis72
	case version >= VersionValkey:
		t |= valkeyType
		return t, t <= TypeValkeySet
	case t <= TypeHashListpackEx:
		return t, version >= VersionFieldDeadlines
	}
	return t, version >= versionRedis86 && t <= TypeRateLimiter
}

// Kind is one of redraft's data types.
type Kind uint8

// The data types.
const (
	KindUnsupported Kind = iota // redraft cannot store the value, unless Reader.AcceptModules says so
	KindString
	KindList
	KindSet
	KindZSet
	KindHash
	KindStream
)

// Kind returns the data type in which redraft stores a value of type t.
func (t Type) Kind() Kind {
	switch t {
	case TypeString:
		return KindString
	case TypeList, TypeListZiplist, TypeListQuicklist, TypeListQuicklist2:
		return KindList
	case TypeSet, TypeSetIntset, TypeSetListpack:
		return KindSet
	case TypeZSet, TypeZSet2, TypeZSetZiplist, TypeZSetListpack:
		return KindZSet
	case TypeHash, TypeHashZipmap, TypeHashZiplist, TypeHashListpack,
		TypeHashTemplatePack, TypeHashTemplatePackRef, TypeHashTemplate, TypeHashTemplateRef:
		return KindHash
	case TypeStreamListpacks, TypeStreamListpacks2, TypeStreamListpacks3, TypeStreamListpacks4, TypeStreamListpacks5:
		return KindStream
	}
	if t.HasFieldDeadlines() {
		return KindHash
	}
	return KindUnsupported
}

// HasFieldDeadlines reports whether the type is a hash whose fields may have deadlines.
func (t Type) HasFieldDeadlines() bool {
	return (TypeHashMetadataPreGA <= t && t <= TypeHashListpackEx) || t == TypeValkeyHash
}

// String returns the name of the data type, and the number in the file.
func (t Type) String() string {
	name := [...]string{"unknown", "string", "list", "set", "zset", "hash", "stream"}[t.Kind()]
	switch t {
	case TypeModulePreGA, TypeModule2:
		name = "module"
	case TypeArray:
		name = "array"
	case TypeBitmap:
		name = "compressed bitmap"
	case TypeSetListpackEx, TypeSetMetadata, TypeValkeySet:
		name = "set with deadlines of members"
	case TypeRateLimiter:
		name = "rate limiter"
	case TypeValkeyPathHash:
		name = "path hash"
	}
	return name + " (type " + strconv.Itoa(int(byte(t))) + ")"
}

// inVersion9 returns the type that version 9 has in place of a type of version 10.
func (t Type) inVersion9() Type {
	switch t {
	case TypeHashListpack:
		return TypeHashZiplist
	case TypeZSetListpack:
		return TypeZSetZiplist
	case TypeListQuicklist2:
		return TypeListQuicklist
	case TypeStreamListpacks2:
		return TypeStreamListpacks
	}
	return t
}
