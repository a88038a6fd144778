package streams

import (
	"cmp"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/idempotence"
	"github.com/redraftdb/redraft/fsm/value/number"
	"github.com/redraftdb/redraft/fsm/value/stream"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

func streamProducerCommands() []*command.Spec {
	const flags = command.Write | command.Fast
	key := command.OneKey(command.RW | command.Update)
	return []*command.Spec{
		{Name: "xcfgset", Usage: "key [IDMP-DURATION duration:integer] [IDMP-MAXSIZE maxsize:integer]", Group: "stream", Since: "8.6.0",
			Level: call.LevelRedis8, Complexity: "O(1)", Flags: flags, Keys: key,
			Summary: "Set for how long a stream recognises messages of idempotent producers, and how many",
			Handler: call.Handler(xcfgsetCommand), Replicate: call.Replicator(call.ByHandler)},
		{Name: "xidmprecord", Usage: "key pid:string iid stream-id", Group: "stream", Since: "8.6.2",
			Level: call.LevelRedis8, Complexity: "O(log(N)) for N messages that are remembered", Flags: flags | command.DenyOOM, Keys: key,
			Summary: "Remember an entry as a message of an idempotent producer",
			Handler: call.Handler(xidmprecordCommand), Replicate: call.Replicator(call.ByHandler)},
	}
}

// A message identifies what an idempotent producer sends, so that a retry does not add a second entry. Both fields are empty for an XADD
// that has neither IDMP nor IDMPAUTO.
type message struct {
	producer string
	name     string // the idempotent ID; with IDMPAUTO it is empty until it has been derived from the entry's fields and values
}

// parse takes the arguments of IDMP, or the single argument of IDMPAUTO. If they are invalid, it replies with an error.
func (m *message) parse(ctx *call.Context, option string, args [][]byte) bool {
	switch {
	case m.producer != "":
		ctx.Out.Error(errProducerTwice)
	case len(args[0]) == 0:
		ctx.Out.Error(errEmptyOption(option, "producer"))
	case len(args) > 1 && len(args[1]) == 0:
		ctx.Out.Error(errEmptyOption(option, "idempotent"))
	default:
		m.producer = bigcopy.String(args[0])
		if len(args) > 1 {
			m.name = bigcopy.String(args[1])
		}
		return true
	}
	return false
}

// find returns the ID of the entry that was created for the message. It also counts the work of a later call to remember.
func (m *message) find(ctx *call.Context, s *stream.Stream) (id stream.ID, found bool) {
	const trees, comparisons = 4, 16
	ctx.Spend(trees*call.WorkStore + comparisons*int64((len(m.producer)+len(m.name))/call.BytesPerUnit))
	return s.Producers.Find(m.producer, m.name)
}

// remember records in a writable stream which entry was created for the message.
func (m *message) remember(ctx *call.Context, s *stream.Stream, id stream.ID) {
	s.Producers.Append(m.producer, idempotence.Record{Message: m.name, ID: id})
	s.Producers.Added++
	sendMessage(ctx, m, id)
}

// answerDuplicate reports whether the stream has seen the message of an XADD before. If so, it replies with the ID of the original entry.
//
// If the command comes from another server, that server has already decided whether it is a duplicate, based on its own records, which
// expire at different times from ours. It sends XADD with an explicit entry ID for a new message, and with "*" for a duplicate.
func answerDuplicate(ctx *call.Context, s *stream.Stream, o *addOptions) bool {
	id, duplicate := o.message.find(ctx, s)
	if ctx.State.Foreign {
		duplicate = !o.given
	}
	if duplicate {
		writableStream(ctx, ctx.Args[1], s).Producers.Duplicates++
		countChange(ctx)
		streamID(ctx, id)
	}
	return duplicate
}

func xidmprecordCommand(ctx *call.Context) {
	m := message{bigcopy.String(ctx.Args[2]), bigcopy.String(ctx.Args[3])}
	id, ok := parseID(ctx, ctx.Args[4])
	switch {
	case !ok:
	case m.producer == "":
		ctx.Out.Error(errEmptyProducer)
	case m.name == "":
		ctx.Out.Error(errEmptyMessage)
	default:
		if s, ok := existingStream(ctx, ctx.Args[1]); ok {
			recordMessage(ctx, s, &m, id)
		}
	}
}

func recordMessage(ctx *call.Context, s *stream.Stream, m *message, id stream.ID) {
	ctx.Spend(nodeWork(s.NodeAt(id)))
	recordedID, found := m.find(ctx, s)
	_, exists := s.Entry(id)
	switch {
	case !exists:
		ctx.Out.Error(errNoMessage)
		return
	case found && recordedID == id:
	case found && !ctx.State.Foreign: // a command from another server is accepted, because the old record has expired there
		ctx.Out.Error(errOtherMessage)
		return
	default:
		m.remember(ctx, writableStream(ctx, ctx.Args[1], s), id)
		countChange(ctx)
	}
	ctx.Out.Status("OK")
}

// The options of XCFGSET.
const (
	optionSeconds = "IDMP-DURATION"
	optionRecords = "IDMP-MAXSIZE"
)

func xcfgsetCommand(ctx *call.Context) {
	s, ok := existingStream(ctx, ctx.Args[1])
	if !ok {
		return
	}
	r, problem := parseRetention(ctx.Args[2:])
	if problem != "" {
		ctx.Out.Error(problem)
		return
	}
	s = writableStream(ctx, ctx.Args[1], s)
	old := s.Producers.Retention()
	r.Seconds = cmp.Or(r.Seconds, old.Seconds)
	r.Records = cmp.Or(r.Records, old.Records)
	changed := s.Producers.SetRetention(r)
	if changed {
		countChange(ctx)
		sendRetention(ctx, ctx.Args[1], r)
	}
	ctx.SpendUnchecked(call.WorkStore * int64(s.Producers.Expire(ctx.Now))) // see ExpiryEffect
	ctx.Out.Status("OK")
}

// ExpiryEffect returns a command that has the same effect (see call.Effects) as one call of idempotence.Table.Expire for the stream at key.
// The command is an XCFGSET that changes no setting, because XCFGSET always calls Expire once.
func ExpiryEffect(key []byte, s *stream.Stream) [][]byte {
	return [][]byte{[]byte("XCFGSET"), key, []byte(optionSeconds), call.Decimal(s.Producers.Retention().Seconds)}
}

// parseRetention parses the options of XCFGSET. The field for an option that is not given is 0.
func parseRetention(args [][]byte) (r idempotence.Retention, problem string) {
	if len(args) == 0 {
		return r, errNoSetting
	}
	for ; len(args) > 0 && problem == ""; args = args[2:] {
		switch {
		case len(args) > 1 && command.IsWord(args[0], optionSeconds):
			problem = parseSetting(&r.Seconds, args[1], optionSeconds, idempotence.MaxSeconds, "seconds")
		case len(args) > 1 && command.IsWord(args[0], optionRecords):
			problem = parseSetting(&r.Records, args[1], optionRecords, idempotence.MaxRecords, "entries")
		default:
			return r, call.ErrSyntax
		}
	}
	return r, problem
}

func parseSetting(dst *int, arg []byte, option string, maxValue int64, unit string) (problem string) {
	n, ok := number.ParseInt(arg)
	switch {
	case *dst != 0:
		return errSettingTwice(option)
	case !ok:
		return call.ErrNotInteger
	case n < 1 || n > maxValue:
		return errSettingRange(option, maxValue, unit)
	default:
		*dst = int(n)
		return ""
	}
}
