package node

// A styledHandler is a slog.Handler that writes the formats of the parameters log-format and log-timestamp-format. The handler of the
// redraft command is one. The handler of any other program is not, and keeps its own format.
type styledHandler interface {
	// SetFormats is called with the values of the two parameters at each start, and whenever CONFIG SET changes them.
	SetFormats(line, timestamp string)
	// SetLeads passes a function that reports whether the node is the leader. That function takes no lock, so it is safe to call for a
	// message that is logged while a lock is held.
	SetLeads(leads func() bool)
}

// reportFormatToLog keeps a styledHandler informed of the parameters. It must be called before the server applies the configuration.
func (in *instance) reportFormatToLog() {
	h, ok := in.owner.options.Log.Handler().(styledHandler)
	if !ok {
		return
	}
	c := in.options.Config
	c.OnChangeTogether(func() error {
		h.SetFormats(c.Get("log-format"), c.Get("log-timestamp-format"))
		return nil
	}, "log-format", "log-timestamp-format")
}

// reportRoleToLog lets a styledHandler find out whether the node leads group 0. in.node must be set.
func (in *instance) reportRoleToLog() {
	if h, ok := in.owner.options.Log.Handler().(styledHandler); ok {
		node := in.node
		h.SetLeads(func() bool { return node.Leads(0) })
	}
}
