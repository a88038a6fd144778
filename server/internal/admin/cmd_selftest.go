package admin

import (
	"math/rand/v2"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/session"
)

// SelfTest implements PFSELFTEST.
type SelfTest struct {
	Node *core.Node
}

// Commands declares PFSELFTEST.
func (st *SelfTest) Commands() []*command.Spec {
	return []*command.Spec{{Name: "pfselftest", Summary: "Test the accuracy of HyperLogLog with millions of elements", Since: "2.8.9",
		Group: "hyperloglog", Complexity: "N/A", Flags: command.Admin | command.SysCmd, Handler: session.Handler(st.pfselftestCommand)}}
}

// pfselftestCommand keeps a CPU busy for seconds. Only its own client has to wait.
func (st *SelfTest) pfselftestCommand(_ session.Caller, _ [][]byte, out reply.Sink) {
	if err := st.Node.Machine.TestSketches(rand.Uint64()); err != nil {
		out.Error("ERR " + err.Error())
		return
	}
	out.Status("OK")
}
