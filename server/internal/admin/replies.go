package admin

import (
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/core"
)

// okOrError replies with an error text, or with OK if the text is empty.
func okOrError(out reply.Sink, problem string) {
	if problem != "" {
		out.Error(problem)
		return
	}
	out.Status("OK")
}

func writeTexts(out reply.Sink, texts []string) {
	out.Array(len(texts))
	for _, t := range texts {
		out.Text(t)
	}
}

func writeTextField(out reply.Sink, name, value string) {
	out.Text(name)
	out.Text(value)
}

func writeNumberField(out reply.Sink, name string, value int64) {
	out.Text(name)
	out.Int(value)
}

func writeNodesField(out reply.Sink, node *core.Node, name string, ids []string) {
	out.Text(name)
	out.Array(len(ids))
	for _, id := range ids {
		out.Text(node.NodeName(id))
	}
}
