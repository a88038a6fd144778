package console

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"os"

	"github.com/redraftdb/redraft/cmd/redraft/console/internal/prompt"
	"github.com/redraftdb/redraft/cmd/redraft/observe"
	"github.com/redraftdb/redraft/fsm/command"
)

// MaxPromptReply is the size in bytes at which the node should abandon a reply to the prompt.
const MaxPromptReply = 8 << 20

// A Catalog knows the commands of a node.
type Catalog interface {
	// Find returns the command that a request would run. If the subcommand is missing or unknown, it returns the container command, such as
	// CONFIG. It returns nil for an unknown command.
	Find(args [][]byte) *command.Spec
	// Commands returns the commands that HELP describes.
	Commands() []*command.Spec
}

// An exchange is a line of the prompt, and its answer.
type exchange struct {
	Line    string
	Answer  string
	Tone    observe.Tone
	Pending bool // the command runs only after a confirmation
}

// showPrompt fills the page of the prompt.
func (c *console) showPrompt(_ *http.Request, p *page, conn *observe.Conn) error {
	p.Topics = map[string][]prompt.Topic{}
	for _, t := range prompt.Topics(c.Catalog.Commands()) {
		p.Topics[t.Group] = append(p.Topics[t.Group], t)
	}
	return fillSummary(p, conn)
}

// answerPrompt answers a line. The page's script asks only for the exchange; without the script, the browser gets a whole page.
func (c *console) answerPrompt(r *http.Request, p *page, conn *observe.Conn) error {
	p.Exchange = c.answer(r, p)
	p.Exchange.Line = r.PostForm.Get("line")
	if r.PostForm.Has("fragment") {
		p.template = "exchange"
		return nil
	}
	if err := c.showPrompt(r, p, conn); err != nil { // the command may have closed conn; show its answer anyway
		p.Status = observe.Cell{Text: failureOf(err).text, Tone: observe.Warning}
	}
	return nil
}

// answer decides whether a line may run, and runs it. A command that is not in the catalog is never sent.
func (c *console) answer(r *http.Request, p *page) *exchange {
	refuse := func(text string) *exchange { return &exchange{Answer: text, Tone: observe.Bad} }
	help := func(subject string) string { return prompt.Help(prompt.Topics(c.Catalog.Commands()), subject) }
	args, ok := command.SplitLine([]byte(r.PostForm.Get("line")))
	spec := c.Catalog.Find(args)
	switch {
	case !ok:
		return refuse("A closing quote is missing, or is not followed by a space.")
	case len(args) == 0:
		return &exchange{Answer: help("")}
	case command.IsWord(args[0], "HELP"):
		return &exchange{Answer: help(string(bytes.Join(args[1:], []byte(" "))))}
	case spec == nil:
		return refuse("There is no such command. " + help(""))
	case prompt.EffectOf(spec) == prompt.NeedsConnection:
		return refuse(prompt.Name(spec) + " needs a persistent connection or cluster mode. The prompt has neither; use redis-cli.")
	case !spec.Accepts(len(args)) || (spec.Container() && len(args) > 1):
		return refuse("The arguments are not valid for this command.\n" + help(prompt.Name(spec)))
	case prompt.EffectOf(spec) == prompt.Looks: // a read-only command needs no confirmation
	case !p.Writes:
		return refuse(prompt.Name(spec) + " may change data or the server. " + writesAreOff)
	case !isConfirmed(r):
		return &exchange{Answer: prompt.Name(spec) + " may change data or the server.", Tone: observe.Warning, Pending: true}
	}
	reply, err := c.run(r, p.Query.DB, args)
	if err != nil {
		return refuse(explain(err, prompt.EffectOf(spec)))
	}
	return &exchange{Answer: prompt.Format(spec, reply)}
}

// run runs a command on a new connection. It closes the connection afterwards, which cancels a blocking command that is still waiting.
func (c *console) run(r *http.Request, db int, args [][]byte) (observe.Reply, error) {
	if err := c.commands.enter("too many commands are running; this one was not sent"); err != nil {
		return observe.Reply{}, observe.Refusal(err.Error())
	}
	defer c.commands.leave()
	conn, err := connect(r, c.DialPrompt)
	if err != nil {
		return observe.Reply{}, err
	}
	defer conn.Close()
	if err := useCurrentData(conn, db); err != nil {
		return observe.Reply{}, err
	}
	var words []string
	for _, arg := range args {
		words = append(words, string(arg))
	}
	return conn.Do(prompt.ShownBytes, words...)
}

// explain returns the text that the viewer sees when a command fails.
func explain(err error, effect prompt.Effect) string {
	text := "No reply: " + observe.Printable(err.Error()) + "."
	switch {
	case observe.Refused(err):
		return "(error) " + err.Error()
	case errors.Is(err, os.ErrDeadlineExceeded):
		text = "There was no reply within five seconds, so the console closed the connection."
	case errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF):
		text = "The node closed the connection. This happens when it stops, or when a reply is too large for the console."
	}
	if effect == prompt.Changes {
		text += " The change may have been made."
	}
	return text
}
