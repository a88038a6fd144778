package policy

import (
	"go/ast"
	"strings"
	"testing"
)

// TestCommentNames checks that the comment of a function or type begins with its name, as in "Close closes the file" or "A Batch is
// a number of proposals". A comment that begins with another name was forgotten when the declaration was renamed.
func TestCommentNames(t *testing.T) {
	checked := 0
	check := func(f *goFile, name *ast.Ident, doc *ast.CommentGroup) {
		if words := strings.Fields(doc.Text()); len(words) > 1 {
			checked++
			if !names(name.Name, words[0]) && !(isArticle(words[0]) && names(name.Name, words[1])) {
				t.Errorf("%s: the comment of %q must start with that name, not with %q", f.at(name), name.Name, words[0]+" "+words[1])
			}
		}
	}
	for _, p := range listPackages(t) {
		for _, f := range parsePackage(t, p) {
			for _, d := range f.syntax.Decls {
				switch d := d.(type) {
				case *ast.FuncDecl:
					check(f, d.Name, d.Doc)
				case *ast.GenDecl:
					for _, s := range d.Specs {
						if s, ok := s.(*ast.TypeSpec); ok {
							check(f, s.Name, commentOf(d, s))
						}
					}
				}
			}
		}
	}
	if checked < 1000 {
		t.Fatalf("only %d comments were found", checked)
	}
}

// names reports whether a word of a comment is a declaration's name, perhaps with a comma, or "'s".
func names(name, word string) bool {
	rest, ok := strings.CutPrefix(word, name)
	return ok && (rest == "" || strings.ContainsAny(rest[:1], ",:;.'"))
}

func isArticle(word string) bool { return word == "A" || word == "An" || word == "The" }

// commentOf returns the comment of a type. In a declaration without parentheses, it belongs to the declaration.
func commentOf(d *ast.GenDecl, s *ast.TypeSpec) *ast.CommentGroup {
	if d.Lparen.IsValid() {
		return s.Doc
	}
	return d.Doc
}
