package suggestions

import (
	"bytes"
	"cmp"
	"unicode/utf8"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// maxAddArgs is the most words that FT.SUGADD may have.
const maxAddArgs = 7

type addOptions struct {
	increments bool
	payload    []byte
}

func parseAddOptions(args [][]byte) (o addOptions, problem string) {
	for i := 0; i < len(args); i++ {
		switch {
		case command.IsWord(args[i], "INCR"):
			o.increments = true
		case !command.IsWord(args[i], "PAYLOAD"):
			return o, errAddOption(call.Quoted(args[i]))
		case i+1 == len(args):
			return o, errNoPayload
		default:
			i++
			o.payload = args[i]
		}
	}
	return o, ""
}

func addCommand(ctx *call.Context) {
	if len(ctx.Args) > maxAddArgs {
		ctx.Out.Error(call.ErrArity(ctx.Name()))
		return
	}
	o, problem := parseAddOptions(ctx.Args[4:])
	if problem != "" {
		ctx.Out.Error(problem)
		return
	}
	key := ctx.Args[1]
	d, found, ok := datatype.Write[*dictionary](ctx, key)
	if !ok {
		return
	}
	score, ok := number.ParseFloat(ctx.Args[3])
	if !ok {
		ctx.Out.Error(errScore)
		return
	}
	if problem := textProblem(ctx.Args[2]); problem != "" && !followsRedis(ctx) {
		ctx.OverLimit(problem)
		return
	}
	if !found {
		d = newDictionary(ctx.DB.Memory())
	}

	text, ok := parseText(ctx.Args[2])
	s := suggestion{text, toScore(score), o.payload}
	stores := ok && (s.score != 0 || !followsRedis(ctx))
	if stores && !store(ctx, d, s, o.increments) {
		return
	}
	if !found {
		datatype.Put(ctx, key, d)
	}
	if stores || !found {
		ctx.Touched(key)
	}
	ctx.Out.Int(int64(d.Len()))
}

// followsRedis reports whether FT.SUGADD must change or drop input as Redis does. Redis ignores a score of zero and a text that is empty or
// too long, but still creates the key.
func followsRedis(ctx *call.Context) bool {
	return ctx.State.Foreign || ctx.State.Level < call.LevelDefaults
}

// textProblem returns the error for a text that a dictionary cannot hold as it is, or "".
func textProblem(text []byte) string {
	switch {
	case len(text) == 0:
		return errEmptyText
	case len(text) > maxTextBytes || utf8.RuneCount(text) > maxTextCharacters:
		return errLongText
	case !utf8.Valid(text) || bytes.IndexByte(text, 0) >= 0:
		return errTextBytes
	}
	return ""
}

// replicateAdd sends FT.SUGADD to the replicas. They would ignore it with a score of zero, so such a command is replaced with those that
// lead to the suggestion's score.
func replicateAdd(ctx *call.Context) {
	given, _ := number.ParseFloat(ctx.Args[3])
	if toScore(given) != 0 || followsRedis(ctx) {
		call.AsIs(ctx)
		return
	}
	if !ctx.State.Sends() {
		return
	}
	key, text := ctx.Args[1], ctx.Args[2]
	ref, _ := ctx.DB.Find(key)
	d, _ := datatype.At[*dictionary](ctx.DB, ref)
	s, _, _ := d.find(string(text))
	args := [][]byte{key, text, number.AppendShortest(nil, float64(cmp.Or(s.score, 1)))}
	if len(s.payload) > 0 {
		args = append(args, []byte("PAYLOAD"), s.payload)
	}
	ctx.Send(ctx.Spec.Name, args...)
	if s.score == 0 {
		ctx.Send(ctx.Spec.Name, key, text, []byte("-1"), []byte("INCR"))
	}
}

// store adds s to d, or updates the suggestion with the same text. If it fails, it has answered with an error.
func store(ctx *call.Context, d *dictionary, s suggestion, increments bool) (ok bool) {
	old, _, steps := d.find(s.text)
	ctx.Spend(s.workToStore() + steps)
	givenZero := s.score == 0
	if increments {
		s.score = toScore(float64(old.score) + float64(s.score))
	}
	if isNaN(s.score) && ctx.State.Foreign { // Redis stores NaN, and a migration must not fail on that
		s.score = 0
	} else if isNaN(s.score) {
		ctx.Out.Error(errNaN)
		return false
	}
	if len(s.payload) == 0 {
		s.payload = old.payload
	} else {
		s.payload = bytes.Clone(s.payload)
	}
	if givenZero && s.score == 0 { // take the same two steps as a replica, because the order of the tree depends on earlier scores
		s.score = 1
		d.put(ctx.DB.Memory(), s, byScore)
		s.score = 0
	}
	d.put(ctx.DB.Memory(), s, byScore)
	return true
}

func deleteCommand(ctx *call.Context) {
	key := ctx.Args[1]
	d, found, ok := datatype.Write[*dictionary](ctx, key)
	if !ok {
		return
	}
	if !found {
		ctx.Out.Int(0)
		return
	}
	text, _ := parseText(ctx.Args[2]) // an invalid text is not found
	s, exists, steps := d.find(text)
	ctx.Spend(call.WorkStore + steps)
	var deleted int64
	if exists {
		d.delete(ctx.DB.Memory(), s)
		deleted = 1
	}
	if d.Len() == 0 {
		ref, _ := ctx.DB.Find(key)
		ctx.DB.Delete(ref)
	}
	if deleted > 0 || d.Len() == 0 {
		ctx.Touched(key)
	}
	ctx.Out.Int(deleted)
}
