// Package usage parses usage lines: the arguments of a command in the notation of Redis' documentation.
//
//	line, err := usage.Parse("key [NX | XX] [COUNT count] member [member ...]")
//
// The result is the argument tree that COMMAND DOCS shows. It also determines how many arguments a command takes
// (WordCount), and it is enough to generate random invocations for tests (Random).
//
// # Notation
//
//	key value                    lower case: an argument that the caller fills in
//	KEEPTTL                      no lower-case letter: a token, written as it is
//	EX seconds                   a token belongs to the words that follow it, up to the next
//	                             token or bracket
//	[…]                          optional
//	[NX | XX]  <NX | XX>         one of these; alternatives need brackets around them
//	AGGREGATE <SUM | MAX>        a token belongs to a < > that follows it directly; without the
//	                             < > the first alternative would include the token
//	key [key ...]                the brackets repeat what comes before them
//	field value [field value ...]
//	GET pattern [GET pattern ...]
//	[A x | B y [A x | B y ...]]  the same for all alternatives
//
// The type of an argument follows from its word: "key" is a key, "count" an integer, and most others are strings
// (typeOf in names.go). The names of groups follow from their parts. Where that is not what is wanted, the line has
// annotations, which Line.Syntax omits: a type after a word, and a name before a bracket or a token:
//
//	key start:string stop:string
//	source destination wherefrom=<LEFT | RIGHT> whereto=<LEFT | RIGHT>
//	key number:integer sorting=ALPHA
//
// # Stages
//
// The lexer (lexer.go) reads a line into nodes: words and groups. Folding (parse.go) removes the groups that only
// say that something repeats, and marks the nodes that they repeat. The remaining nodes become arguments (build.go), whose types and
// names come from tables (names.go).
package usage
