package command

import (
	"errors"
	"fmt"

	"github.com/redraftdb/redraft/fsm/command/usage"
)

// check returns an error if a declaration contradicts itself. d is the data derived from the declaration.
func (s *Spec) check(d *derived) error {
	if err := s.checkText(); err != nil {
		return err
	}
	if s.Container() {
		switch {
		case d.parent != nil:
			return errors.New("a subcommand cannot have subcommands")
		case s.Usage != "" || len(s.Keys) > 0:
			return errors.New("a container cannot have Usage or Keys")
		}
		return nil
	}
	if s.Handler == nil {
		return errors.New("neither Handler nor Sub")
	}
	if s.Is(Write | ReadOnly) {
		return errors.New("both Write and ReadOnly")
	}
	if err := s.Channels.check(d); err != nil {
		return err
	}
	for i := range s.Keys {
		if err := s.Keys[i].check(d); err != nil {
			return fmt.Errorf("key spec %d: %w", i, err)
		}
	}
	return s.checkKeyArguments(d)
}

// checkText checks the name and, unless the command is internal, that it is documented.
func (s *Spec) checkText() error {
	if s.Name == "" || len(s.Name) > maxName {
		return errors.New("a name must have 1 to 64 bytes")
	}
	for _, c := range []byte(s.Name) {
		alphanumeric := ('a' <= c && c <= 'z') || ('0' <= c && c <= '9')
		if !alphanumeric && c != '-' && c != '_' && c != '.' {
			return fmt.Errorf("a name must not contain %q", c)
		}
	}
	if s.Is(Internal) {
		return nil
	}
	if _, ok := groupCategory(s.Group); !ok && !s.InModule() {
		return fmt.Errorf("no such group: %q", s.Group)
	}
	switch {
	case s.Summary == "":
		return errors.New("Summary is missing")
	case s.Is(Own) != (s.Since == ""):
		return errors.New("Since is for commands of Redis, and Own for all others")
	}
	return nil
}

// check returns an error if a key specification does not match the usage line.
func (k *KeySpec) check(d *derived) error {
	if k.Flags&NotKey == 0 {
		if use := k.Flags & (RO | RW | OW | RM); use == 0 || use&(use-1) != 0 {
			return errors.New("keys need exactly one of RO, RW, OW and RM")
		}
	}
	_, maxArgs := usage.WordCount(d.args)
	words := 1 // the words of the command's name
	if d.parent != nil {
		words = 2
	}
	switch k.Begin.Kind {
	case BeginIndex:
		if k.Begin.Index < words || (maxArgs != usage.Unbounded && k.Begin.Index >= words+maxArgs) {
			return fmt.Errorf("no argument has index %d", k.Begin.Index)
		}
	case BeginKeyword:
		if k.Begin.Keyword == "" || !usage.IsToken(k.Begin.Keyword) {
			return fmt.Errorf("a keyword must be in upper case: %q", k.Begin.Keyword)
		}
		if !usage.HasToken(d.args, k.Begin.Keyword) {
			return fmt.Errorf("the usage line has no %s", k.Begin.Keyword)
		}
		if k.Begin.From >= 0 && k.Begin.From < words {
			return fmt.Errorf("a keyword cannot be argument %d", k.Begin.From)
		}
	default:
		return nil
	}
	return k.Find.check(k.Begin, words, maxArgs)
}

// check returns an error if the keys would lie outside the arguments or the search would not end.
func (f *FindKeys) check(b BeginSearch, words, maxArgs int) error {
	if f.Kind == FindUnknown {
		return nil
	}
	if f.Step < 1 {
		return errors.New("the step between keys is less than 1, or the last key is before the first")
	}
	if f.Kind == FindKeyNum {
		if f.NumIndex < 0 || f.First <= f.NumIndex {
			return errors.New("the keys do not follow their number")
		}
		return nil
	}
	if b.Kind == BeginIndex && f.Last >= 0 && maxArgs != usage.Unbounded && b.Index+f.Last >= words+maxArgs {
		return fmt.Errorf("no argument has index %d", b.Index+f.Last)
	}
	return nil
}

// checkKeyArguments checks that the key specifications find all keys in the usage line, and that the line shows a
// key if there are specifications.
func (s *Spec) checkKeyArguments(d *derived) error {
	var err error
	keys, keySpecs := 0, 0
	usage.Walk(d.args, "", func(a *usage.Argument, _ string) {
		if a.Type != usage.Key {
			return
		}
		keys++
		if a.KeySpec < 0 && err == nil {
			err = fmt.Errorf("no key spec finds the key %s (write %s:string if it is not a key)", a.Display, a.Display)
		}
	})
	for i := range s.Keys {
		if s.Keys[i].Flags&NotKey == 0 {
			keySpecs++
		}
	}
	if err == nil && keySpecs > 0 && keys == 0 {
		err = errors.New("there are key specs, but the usage line has no key")
	}
	return err
}
