package json

import (
	"errors"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/json/document"
)

func deleteCommands() []*command.Spec {
	key := withPath(command.OneKey(command.RW | command.Delete))
	asIs := call.Replicator(call.AsIs)
	return []*command.Spec{
		{Name: "json.del", Usage: "key [path]", Since: "8.0.0", Complexity: perMatch, Flags: command.Write,
			Summary: "Delete the values at a path, and the key if nothing is left",
			Differs: "The other members of an object keep their order.",
			Keys:    key, Handler: handler(delCommand), Replicate: asIs},
		{Name: "json.forget", Usage: "key [path]", Since: "8.0.0", Complexity: perMatch, Flags: command.Write,
			Summary: "Delete the values at a path, as JSON.DEL does", Keys: key, Handler: handler(delCommand), Replicate: asIs},
		{Name: "json.clear", Usage: "key [path]", Since: "8.0.0", Complexity: perMatch, Flags: command.Write,
			Summary: "Empty the arrays and objects at a path, and set the numbers to 0",
			Keys:    key, Handler: handler(clearCommand), Replicate: asIs},
	}
}

func delCommand(ctx *call.Context) error {
	const event = "json.del" // also for JSON.FORGET
	d, matches, err := openMatches(ctx, pathIn(ctx.Args[2:]))
	if err != nil && !errors.Is(err, errNoKey) {
		return err
	}
	matches = outermost(ctx, matches)
	for _, m := range matches {
		if err := d.remove(m.at); err != nil {
			return err
		}
	}
	if len(matches) > 0 && d.root.Len() == 0 {
		ctx.DB.Delete(d.ref)
		d.announce(event)
	} else {
		d.store(event)
	}
	ctx.Out.Int(int64(len(matches)))
	return nil
}

func clearCommand(ctx *call.Context) error {
	if len(ctx.Args) > 3 {
		return errArity(ctx)
	}
	d, matches, err := openMatches(ctx, pathIn(ctx.Args[2:]))
	if err != nil {
		return err
	}
	zero := document.NewInt(0)
	for _, m := range outermost(ctx, matches) {
		switch {
		case m.value.IsContainer() && m.value.Len() > 0:
			err = d.set(m.at, m.value.Emptied())
		case m.value.IsNumber() && !document.Equal(m.value, zero, ctx):
			err = d.set(m.at, zero)
		}
		if err != nil {
			return err
		}
	}
	d.store(ctx.Name())
	ctx.Out.Int(int64(d.changes))
	return nil
}
