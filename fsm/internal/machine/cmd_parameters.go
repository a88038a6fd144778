package machine

import (
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/settings"
)

const nameParameters = "redraft-parameters"

func parameterCommands() []*command.Spec {
	return []*command.Spec{
		{Name: nameParameters, Usage: "name value [name value ...]", Group: "server", Summary: "Set replicated parameters",
			Flags: command.Write | command.Internal | command.AllGroups, Handler: Handler(parametersCommand)},
	}
}

// SetParameters returns the item that sets replicated parameters. The values must be valid. The item answers OK.
func SetParameters(values ...settings.Setting) []byte {
	words := []string{nameParameters}
	for _, s := range values {
		words = append(words, s.Name, s.Value)
	}
	return Item(words...)
}

func parametersCommand(ctx *Context) {
	m, st := ctx.Machine, ctx.State
	next := st.Settings
	for i := 1; i+1 < len(ctx.Args); i += 2 {
		name := string(ctx.Args[i])
		if err := next.Set(st.Level, name, string(ctx.Args[i+1])); err != nil {
			ctx.Out.Error("ERR CONFIG SET failed (possibly related to argument '" + name + "') - " + err.Error())
			return
		}
	}
	if password := next.Text(settings.RequirePass); password != st.Settings.Text(settings.RequirePass) {
		user := st.Users.Named(acl.Default)
		ctx.SpendUser(user)
		m.SetUsers(st.Users.With(user.WithPassword(password)))
	}
	m.setParameters(next)
	st.SharedChanged()
	ctx.Out.Status("OK")
}

// setParameters replaces the replicated parameters.
func (m *Machine) setParameters(next settings.Values) {
	m.state.Settings = next
	m.state.Resize()
	m.callHooks(func(h *Hooks) func() { return h.ParametersChanged })
}
