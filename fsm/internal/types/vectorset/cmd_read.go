package vectorset

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/types/search/vector"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// workDouble is the work of writing a floating-point number to a reply.
const workDouble = 10

// answerNumber writes a floating-point number with the fewest digits that identify it, as every version of Redis with vector sets does.
func answerNumber(ctx *call.Context, x float64) {
	ctx.Out.Decimal(number.AppendShortest(ctx.Digits[:0], x))
}

// spendReply counts the work and the memory of a reply with n items, whose strings have the given total size.
func spendReply(ctx *call.Context, n, size int) {
	const bytesPerItem = 16
	ctx.Spend(int64(n)*call.WorkVisit + int64(size/call.BytesPerUnit))
	ctx.KeepReply(int64(n)*bytesPerItem + int64(size))
}

// lookupIn returns the element with the given name, or nil, and counts the work.
func lookupIn(ctx *call.Context, s *set, name []byte) *element {
	ctx.Spend(s.workToFind(len(name)))
	return s.find(string(name))
}

// lookupElement returns the set and the element that the command names. e is nil if either does not exist. If the key has another type,
// lookupElement answers with an error and ok is false.
func lookupElement(ctx *call.Context) (s *set, e *element, ok bool) {
	s, found, ok := datatype.Read[*set](ctx, ctx.Args[1])
	if found && ok {
		e = lookupIn(ctx, s, ctx.Args[2])
	}
	return s, e, ok
}

// existingElement is like lookupElement, but answers with a null if there is no such element. If e is nil, the command has been answered.
func existingElement(ctx *call.Context) (s *set, e *element) {
	s, e, ok := lookupElement(ctx)
	if ok && e == nil {
		ctx.Out.Null()
	}
	return s, e
}

func cardCommand(ctx *call.Context) {
	s, found, ok := datatype.Read[*set](ctx, ctx.Args[1])
	switch {
	case !ok:
	case !found:
		ctx.Out.Int(0)
	default:
		ctx.Out.Int(int64(s.Len()))
	}
}

func dimCommand(ctx *call.Context) {
	s, found, ok := datatype.Read[*set](ctx, ctx.Args[1])
	switch {
	case !ok:
	case !found:
		ctx.Out.Error(errNoKey)
	default:
		ctx.Out.Int(int64(s.dim))
	}
}

func ismemberCommand(ctx *call.Context) {
	if _, e, ok := lookupElement(ctx); ok {
		ctx.Out.Bool(e != nil)
	}
}

func getattrCommand(ctx *call.Context) {
	if _, e := existingElement(ctx); e != nil {
		spendReply(ctx, 1, len(e.attributes))
		answerAttributes(ctx.Out, e)
	}
}

func answerAttributes(out reply.Sink, e *element) {
	if e.attributes == "" {
		out.Null()
	} else {
		out.Text(e.attributes)
	}
}

func embCommand(ctx *call.Context) {
	options := ctx.Args[3:]
	if slices.ContainsFunc(options, func(arg []byte) bool { return !command.IsWord(arg, "RAW") }) {
		ctx.Out.Error(errEmbOption)
		return
	}
	s, e := existingElement(ctx)
	switch {
	case e == nil:
	case len(options) > 0:
		answerRaw(ctx, s, e)
	default:
		ctx.Spend(workDouble * int64(s.dim))
		spendReply(ctx, s.dim, 0)
		ctx.Out.Array(s.dim)
		for i := range s.dim {
			answerNumber(ctx, float64(s.component(e, i)))
		}
	}
}

// answerRaw replies with an element's vector as it is stored.
func answerRaw(ctx *call.Context, s *set, e *element) {
	blob := s.graph.At(e.node).Blob()
	factors := []float32{e.scale.length}
	if s.encoding == vector.Bytes {
		factors = append(factors, e.scale.peak)
	}
	spendReply(ctx, 2+len(factors), len(blob))
	ctx.Out.Array(2 + len(factors))
	ctx.Out.Status(encodingName(s.encoding))
	ctx.Out.Text(blob)
	for _, x := range factors {
		answerNumber(ctx, float64(x))
	}
}

// linksCommand lists the links of an element's node, from its highest layer down. The first element of each target stands for it.
func linksCommand(ctx *call.Context) {
	scores := len(ctx.Args) > 3
	if scores && (len(ctx.Args) > 4 || !command.IsWord(ctx.Args[3], "WITHSCORES")) {
		ctx.Out.Error(call.ErrArity(ctx.Name()))
		return
	}
	s, e := existingElement(ctx)
	if e == nil {
		return
	}
	layers := make([][]*element, s.graph.Height(e.node))
	count, size := 0, 0
	for layer := range layers {
		for _, to := range s.graph.Out(e.node, layer) {
			ctx.Spend(s.workToFind(0) + s.graph.WorkOfDistance() + workDouble)
			neighbor := s.firstOf(to)
			layers[layer] = append(layers[layer], neighbor)
			count++
			size += len(neighbor.name)
		}
	}
	spendReply(ctx, count, size)

	ctx.Out.Array(len(layers))
	for _, neighbors := range slices.Backward(layers) {
		if scores {
			ctx.Out.Map(len(neighbors))
		} else {
			ctx.Out.Array(len(neighbors))
		}
		for _, neighbor := range neighbors {
			ctx.Out.Text(neighbor.name)
			if scores {
				answerNumber(ctx, score(s.graph.Distance(e.node, neighbor.node)))
			}
		}
	}
}

func infoCommand(ctx *call.Context) {
	s, found, ok := datatype.Read[*set](ctx, ctx.Args[1])
	if !ok {
		return
	}
	if !found {
		ctx.Out.NullArray()
		return
	}
	numbers := []struct {
		name  string
		value int
	}{
		{"hnsw-m", s.m},
		{"vector-dim", s.dim},
		{"projection-input-dim", s.inputDim},
		{"size", s.Len()},
		{"max-level", max(0, s.graph.Layers()-1)},
		{"attributes-count", s.withAttributes},
		{"vset-uid", 0}, // in Redis, it identifies the value in the memory of one process
		{"hnsw-max-node-uid", int(s.graph.Span()) + s.Len() - s.graph.Len()}, // the highest id that Save may write
	}
	ctx.Out.Map(1 + len(numbers))
	ctx.Out.Status("quant-type")
	ctx.Out.Status(encodingName(s.encoding))
	for _, n := range numbers {
		ctx.Out.Status(n.name)
		ctx.Out.Int(int64(n.value))
	}
}
