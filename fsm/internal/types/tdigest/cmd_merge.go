package tdigest

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// A mergeRequest has the arguments of TDIGEST.MERGE.
type mergeRequest struct {
	sources     [][]byte
	compression int64 // 0 if it is not given
	override    bool  // the destination's observations and compression are discarded
}

func parseMerge(ctx *call.Context) (req mergeRequest, problem string) {
	rest := ctx.Args[3:]
	count, ok := number.ParseInt(ctx.Args[2])
	switch {
	case !ok:
		return req, errNumKeys
	case count <= 0:
		return req, errNumKeysRange
	case count > int64(len(rest)):
		return req, call.ErrArity(ctx.Name())
	}
	req.sources = rest[:count]

	// As in Redis, unknown words are an error only if no keyword is among the options.
	options := rest[count:]
	req.override = indexOfWord(options, "OVERRIDE") >= 0
	at := indexOfWord(options, "COMPRESSION")
	switch {
	case at >= 0 && at == len(options)-1:
		problem = call.ErrArity(ctx.Name())
	case at >= 0:
		req.compression, problem = parseCompression(options[at+1])
	case len(options) > 0 && !req.override:
		problem = errKeyword
	}
	return req, problem
}

// mergeCommand checks the arguments before it looks at the destination, because an invalid numkeys declares no keys.
func mergeCommand(ctx *call.Context) {
	req, problem := parseMerge(ctx)
	if problem != "" {
		ctx.Out.Error(problem)
		return
	}
	key := ctx.Args[1]
	old, found, ok := datatype.Read[*digest](ctx, key)
	if !ok {
		return
	}
	var inputs []*digest
	compression := req.compression
	if found && !req.override {
		inputs = append(inputs, old)
		if compression == 0 {
			compression = old.compression
		}
	}
	var largest int64
	for _, name := range req.sources {
		source, ok := lookupSource(ctx, name)
		if !ok {
			return
		}
		inputs = append(inputs, source)
		largest = max(largest, source.compression)
	}
	if compression == 0 {
		compression = largest
	}

	result, ok := newDigest(compression)
	if !ok {
		ctx.Out.Error(errDestinationTooLarge)
		return
	}
	var oldBytes int64
	if found {
		oldBytes = old.Bytes()
	}
	ctx.SpendGrowth(int(oldBytes), int(result.Bytes()))
	ok = mergeInputs(ctx, result, inputs)
	if !ok {
		ctx.Out.Error(errOverflow)
		return
	}
	ctx.DB.PutModule(key, result, 0) // as in Redis, the key loses its TTL
	ctx.Touched(key)
	ctx.Out.Status("OK")
}

// lookupSource returns the digest at a key that the command only reads. If there is none, it replies with an error.
func lookupSource(ctx *call.Context, key []byte) (d *digest, ok bool) {
	ref, found, ok := ctx.LookupTypedForRead(key, keyspace.TypeModule)
	if !ok {
		return nil, false
	}
	if !found {
		ctx.Out.Error(errNotFound)
		return nil, false
	}
	d, ok = datatype.At[*digest](ctx.DB, ref)
	if !ok {
		ctx.Out.Error(call.ErrWrongType)
	}
	return d, ok
}

// mergeInputs merges digests into a result that is not stored yet, so that the command can still be stopped without an effect.
func mergeInputs(ctx *call.Context, result *digest, inputs []*digest) (ok bool) {
	for _, input := range inputs {
		s := summarize(ctx, input)
		if len(s) == 0 {
			continue
		}
		spendAdding(ctx, result, len(s))
		ctx.Spend(workCompress * int64(result.Len()))
		ctx.GrowWorkingMemory(0, centroidBytes*int64(min(result.Len()+len(s), result.capacity())))
		ok = result.merge(ctx.DB.Memory(), s)
		if !ok {
			return false
		}
	}
	return true
}
