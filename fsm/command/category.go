package command

import "strings"

// Categories is a set of ACL categories.
type Categories uint32

// The ACL categories of Redis 7.0, in the order of ACL CAT.
const (
	CatKeyspace Categories = 1 << iota
	CatRead
	CatWrite
	CatSet
	CatSortedSet
	CatList
	CatHash
	CatString
	CatBitmap
	CatHyperLogLog
	CatGeo
	CatStream
	CatPubSub
	CatAdmin
	CatFast
	CatSlow
	CatBlocking
	CatDangerous
	CatConnection
	CatTransaction
	CatScripting

	// CatOnly is not a category. In a declaration it prevents the command's Group from adding a category, as for SORT, which is in the
	// group "generic" but not in @keyspace. For a command of a Module, it prevents the flags from adding one.
	CatOnly
	// CatModule is not a category either. It marks a command of a Module, whose Group is then an additional category.
	CatModule
)

var categoryWords = [...]string{
	"keyspace", "read", "write", "set", "sortedset", "list", "hash", "string", "bitmap",
	"hyperloglog", "geo", "stream", "pubsub", "admin", "fast", "slow", "blocking", "dangerous",
	"connection", "transaction", "scripting",
}

// groupCategory returns the category that a Spec.Group implies. ok is false if there is no such group. The category @pubsub follows from
// the flag PubSub instead, since PUBSUB HELP is in the group but not in the category.
func groupCategory(group string) (c Categories, ok bool) {
	switch group {
	case "cluster", "pubsub", "server":
		return 0, true
	case "generic":
		return CatKeyspace, true
	case "sorted-set":
		return CatSortedSet, true
	case "transactions":
		return CatTransaction, true
	case "bitmap", "connection", "geo", "hash", "hyperloglog", "list", "scripting", "set", "stream", "string":
		return Category(group)
	}
	return 0, false
}

// Words returns the names of the categories, without the @, in the order of ACL CAT.
func (c Categories) Words() []string {
	words := []string{}
	for i, w := range categoryWords {
		if c&(1<<i) != 0 {
			words = append(words, w)
		}
	}
	return words
}

// AnyCategory is the set of all categories. Its Words are the reply to ACL CAT.
const AnyCategory = CatOnly - 1

// Category returns the category with the given name. The name has no @, and its case does not matter.
func Category(name string) (Categories, bool) {
	for i, w := range categoryWords {
		if strings.EqualFold(name, w) {
			return 1 << i, true
		}
	}
	return 0, false
}

// listedCategories returns the categories in which Redis lists the command. A module declares the categories of its commands itself. Most
// choose @read, @write and @fast by the flags, but none derives anything else from them.
func (s *Spec) listedCategories() Categories {
	declared := s.Categories & AnyCategory
	switch {
	case !s.InModule():
		return s.impliedCategories()
	case s.Categories&CatOnly != 0:
		return declared
	}
	return declared | s.impliedCategories()&(CatRead|CatWrite|CatFast)
}

// impliedCategories returns the declared categories plus those that follow from the flags and the group. A container gets no category from
// its group. ReadOnly does not imply @read for scripting commands, since the script decides what is read.
//
// Scripts below feature level 13 depend on the result. For that reason it leaves out what a module's command declares with CatOnly.
func (s *Spec) impliedCategories() Categories {
	c := s.Categories
	if s.InModule() && c&CatOnly != 0 {
		c = CatOnly
	}
	if c&CatOnly == 0 && !s.Container() {
		implied, _ := groupCategory(s.Group)
		c |= implied
	}
	c &^= CatOnly | CatModule
	for _, implied := range [...]struct {
		flag       Flags
		categories Categories
	}{
		{Write, CatWrite},
		{Admin, CatAdmin | CatDangerous},
		{PubSub, CatPubSub},
		{Blocking, CatBlocking},
		{Fast, CatFast},
	} {
		if s.Is(implied.flag) {
			c |= implied.categories
		}
	}
	if s.Is(ReadOnly) && c&CatScripting == 0 {
		c |= CatRead
	}
	if !s.Is(Fast) {
		c |= CatSlow
	}
	return c
}
