// Package commandinfo describes commands to clients: in the replies to COMMAND, and in the errors for commands that do not exist. The
// client port and the Sentinel port share it.
package commandinfo

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/command/usage"
	"github.com/redraftdb/redraft/fsm/reply"
)

// A Style says how commands are described. The zero value describes them as Redis 7.0 does.
type Style struct {
	DisplayText bool // arguments without nested arguments have the display_text field
	// Words, if not nil, returns the flags and the tips to show in place of the declared ones.
	Words func(spec *command.Spec) (flags, tips []string)
}

// WriteSpec writes Redis 7.0's reply to COMMAND INFO for one command.
func WriteSpec(out reply.Sink, spec *command.Spec) { Style{}.WriteSpec(out, spec) }

// WriteDocs writes Redis 7.0's reply to COMMAND DOCS for one command.
func WriteDocs(out reply.Sink, spec *command.Spec) { Style{}.WriteDocs(out, spec) }

// WriteSpec writes the reply to COMMAND INFO for one command.
func (s Style) WriteSpec(out reply.Sink, spec *command.Spec) {
	flags, tips := spec.FlagWords(), spec.Tips
	if s.Words != nil {
		flags, tips = s.Words(spec)
	}
	out.Array(10)
	out.Text(spec.FullName())
	out.Int(int64(spec.Arity()))
	WriteWords(out, flags)
	out.Int(int64(spec.FirstKey()))
	out.Int(int64(spec.LastKey()))
	out.Int(int64(spec.Step()))
	categories := spec.CategoryWords()
	out.Set(len(categories))
	for _, c := range categories {
		out.Status("@" + c)
	}
	out.Set(len(tips))
	for _, tip := range tips {
		out.Text(tip)
	}
	out.Set(len(spec.Keys))
	for i := range spec.Keys {
		writeKeySpec(out, &spec.Keys[i])
	}
	if !spec.Container() {
		out.Set(0)
		return
	}
	out.Array(len(spec.Sub))
	for _, sub := range spec.Sub {
		s.WriteSpec(out, sub)
	}
}

// WriteWords writes words as a set of simple strings.
func WriteWords(out reply.Sink, words []string) {
	out.Set(len(words))
	for _, w := range words {
		out.Status(w)
	}
}

func writeKeySpec(out reply.Sink, k *command.KeySpec) {
	if k.Notes != "" {
		out.Map(4)
		out.Text("notes")
		out.Text(k.Notes)
	} else {
		out.Map(3)
	}
	out.Text("flags")
	WriteWords(out, k.Flags.Words())
	out.Text("begin_search")
	writeBegin(out, &k.Begin)
	out.Text("find_keys")
	writeFind(out, &k.Find)
}

func writeBegin(out reply.Sink, b *command.BeginSearch) {
	out.Map(2)
	out.Text("type")
	out.Text(b.Kind.String())
	out.Text("spec")
	switch b.Kind {
	case command.BeginIndex:
		writeNumbers(out, number{"index", b.Index})
	case command.BeginKeyword:
		out.Map(2)
		out.Text("keyword")
		out.Text(b.Keyword)
		out.Text("startfrom")
		out.Int(int64(b.From))
	default:
		out.Map(0)
	}
}

func writeFind(out reply.Sink, f *command.FindKeys) {
	out.Map(2)
	out.Text("type")
	out.Text(f.Kind.String())
	out.Text("spec")
	switch f.Kind {
	case command.FindRange:
		writeNumbers(out, number{"lastkey", f.Last}, number{"keystep", f.Step}, number{"limit", f.Limit})
	case command.FindKeyNum:
		writeNumbers(out, number{"keynumidx", f.NumIndex}, number{"firstkey", f.First}, number{"keystep", f.Step})
	default:
		out.Map(0)
	}
}

type number struct {
	name  string
	value int
}

func writeNumbers(out reply.Sink, numbers ...number) {
	out.Map(len(numbers))
	for _, n := range numbers {
		out.Text(n.name)
		out.Int(int64(n.value))
	}
}

// docsField is a key of a map in COMMAND DOCS, and the function that writes its value. Keys without a value are left out.
type docsField struct {
	name  string
	write func()
}

func writeFields(out reply.Sink, fields []docsField) {
	out.Map(len(fields))
	for _, f := range fields {
		out.Text(f.name)
		f.write()
	}
}

// textField appends a text field to fields, unless value is empty.
func textField(fields []docsField, out reply.Sink, name, value string) []docsField {
	if value == "" {
		return fields
	}
	return append(fields, docsField{name, func() { out.Text(value) }})
}

// WriteDocs writes the reply to COMMAND DOCS for one command.
func (s Style) WriteDocs(out reply.Sink, spec *command.Spec) {
	var fields []docsField
	fields = textField(fields, out, "summary", spec.Summary)
	fields = textField(fields, out, "since", spec.DocSince())
	fields = textField(fields, out, "group", spec.Group)
	fields = textField(fields, out, "complexity", spec.Complexity)
	if words := spec.DocFlagWords(); len(words) > 0 {
		fields = append(fields, docsField{"doc_flags", func() { WriteWords(out, words) }})
	}
	fields = textField(fields, out, "deprecated_since", spec.Deprecated)
	fields = textField(fields, out, "replaced_by", spec.ReplacedBy)
	if args := spec.Arguments(); len(args) > 0 {
		fields = append(fields, docsField{"arguments", func() { s.writeArguments(out, args) }})
	}
	if spec.Container() {
		fields = append(fields, docsField{"subcommands", func() {
			out.Map(len(spec.Sub))
			for _, sub := range spec.Sub {
				out.Text(sub.FullName())
				s.WriteDocs(out, sub)
			}
		}})
	}
	writeFields(out, fields)
}

func (s Style) writeArguments(out reply.Sink, args []*usage.Argument) {
	out.Array(len(args))
	for _, a := range args {
		s.writeArgument(out, a)
	}
}

func (s Style) writeArgument(out reply.Sink, a *usage.Argument) {
	fields := textField(nil, out, "name", a.Name)
	fields = textField(fields, out, "type", string(a.Type))
	if s.DisplayText && len(a.Args) == 0 {
		fields = textField(fields, out, "display_text", a.Name)
	}
	if a.KeySpec >= 0 {
		fields = append(fields, docsField{"key_spec_index", func() { out.Int(int64(a.KeySpec)) }})
	}
	if a.HasToken() {
		fields = append(fields, docsField{"token", func() { out.Text(a.Token) }})
	}
	if words := a.FlagWords(); len(words) > 0 {
		fields = append(fields, docsField{"flags", func() { WriteWords(out, words) }})
	}
	if len(a.Args) > 0 {
		fields = append(fields, docsField{"arguments", func() { s.writeArguments(out, a.Args) }})
	}
	writeFields(out, fields)
}
