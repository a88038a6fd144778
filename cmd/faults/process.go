package faults

import "github.com/redraftdb/redraft/cmd/faults/node"

// process implements testbed.Machine with a process.
type process struct {
	*node.Node
	newest    string   // the program to test; the node may have an older one
	laterArgs []string // arguments that are added after the first start
}

func (p *process) Start() error {
	err := p.Node.Start()
	p.Args = append(p.Args, p.laterArgs...)
	p.laterArgs = nil
	return err
}

func (p *process) AllowExit(allowed bool) { p.MayFail = allowed }
func (p *process) MayExit() bool          { return p.MayFail }
func (p *process) LogFile() string        { return p.Log }

func (p *process) Renew() error {
	p.Bin = p.newest
	return p.Empty()
}
