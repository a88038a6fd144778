// Package chunk lets the compiler of gopher-lua handle large sources in bounded time and memory.
//
// Check rejects a source before the parser spends memory on it. Literals hides constants from the compiler, whose time grows with
// the square of their number. NumberBlocks repairs the code of long table constructors, and Compact frees the room that the
// compiler has reserved.
package chunk

import (
	"fmt"
	"strings"

	"github.com/yuin/gopher-lua/parse"
)

// Limits are the limits that Check applies to source code.
type Limits struct {
	Depth     int // nesting of brackets, blocks and operators; the parser needs 600 bytes per level
	Tokens    int // the syntax tree needs up to 150 bytes per token
	Functions int // the compiler needs 17 KB per function
}

// Check returns an error if a source exceeds a limit. It leaves syntax errors to the parser.
func Check(source string, limits Limits) error {
	scanner := parse.NewScanner(strings.NewReader(source), "")
	lexer := new(parse.Lexer)
	var n nesting
	for tokens, functions := 1, 0; ; tokens++ {
		token, err := scanner.Scan(lexer)
		if err != nil || token.Type == parse.EOF {
			return nil //nolint:nilerr // the parser stops at the same token, or earlier
		}
		if token.Type == parse.TFunction {
			functions++
		}
		n.add(token.Type)
		switch {
		case n.depth() > limits.Depth:
			return fmt.Errorf("chunk has too many syntax levels: more than %d at line %d", limits.Depth, token.Pos.Line)
		case tokens > limits.Tokens:
			return fmt.Errorf("chunk has more than %d tokens at line %d", limits.Tokens, token.Pos.Line)
		case functions > limits.Functions:
			return fmt.Errorf("chunk has more than %d functions at line %d", limits.Functions, token.Pos.Line)
		}
	}
}

// nesting tracks what the parser has to keep on its stack. Left-associative operators take no room there.
type nesting struct {
	level
	outer        []level
	afterOperand bool
}

// level is the inside of a pair of brackets, or of a block.
type level struct {
	base    int // nesting depth at the start of the level
	concats int // number of .. operators whose right operand is not complete
	unary   int // the same for unary operators and ^
}

func (l level) depth() int { return l.base + l.concats + l.unary }

// add processes the next token.
func (n *nesting) add(token int) {
	afterOperand := n.afterOperand
	n.afterOperand = false
	if afterOperand && beginsStatement(token) {
		n.concats = 0
		n.unary = 0
	}
	switch token {
	case '(', '[', '{', parse.TFunction, parse.TDo, parse.TIf, parse.TRepeat:
		n.outer = append(n.outer, n.level)
		n.level = level{base: n.depth() + 1}
	case ')', ']', '}', parse.TEnd, parse.TUntil:
		if last := len(n.outer) - 1; last >= 0 {
			n.level = n.outer[last]
			n.outer = n.outer[:last]
		}
		n.afterOperand = token != parse.TUntil
	case parse.TIdent, parse.TNumber, parse.TString, parse.TNil, parse.TTrue, parse.TFalse, parse.T3Comma:
		n.afterOperand = true
	case '.', ':':
	case parse.TNot, '#', '^':
		n.unary++
	case '-', '+', '*', '/', '%':
		n.unary++
		if afterOperand { // the operator is binary
			n.unary = 0
		}
	case parse.T2Comma:
		n.concats++
		n.unary = 0
	default:
		n.concats = 0
		n.unary = 0
	}
}

// beginsStatement reports whether a token is a name or opens a block. Directly after an operand, such a token ends the expression.
func beginsStatement(token int) bool {
	return token == parse.TIdent || token == parse.TFunction || token == parse.TDo || token == parse.TIf || token == parse.TRepeat
}
