package admin

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/session"
)

// This file implements ACL LOAD and ACL SAVE.

// aclFile returns the path of the ACL file. If none is configured, it writes an error to out and returns an empty string.
func aclFile(c *config.Config, out reply.Sink) (path string) {
	path = c.Get("aclfile")
	if path == "" {
		out.Error("ERR This Redis instance is not configured to use an ACL file. " +
			"You may want to specify users via the ACL SETUSER command " +
			"and then issue a CONFIG REWRITE (assuming you have a Redis configuration file set) in order to store users in the Redis " +
			"configuration.")
	}
	return path
}

func (ac *ACL) aclLoad(caller session.Caller, _ [][]byte, out reply.Sink) {
	path := aclFile(ac.Node.Config, out)
	if path == "" {
		return
	}
	users, err := LoadUsers(path, ac.Node.Commands.Specs, ac.Node.Machine.AllChannels())
	if err != nil {
		out.Error("ERR " + err.Error())
		return
	}
	if slices.ContainsFunc(users.All(), (*acl.User).LimitsDatabases) && ac.refusesDatabaseRules(caller, out) {
		return
	}
	if problem := caller.AwaitReadIndex(); problem != "" { // CheckLevel needs the current feature level
		out.Error(problem)
		return
	}
	if err := ac.notation().CheckLevel(users); err != nil {
		out.Error("ERR " + err.Error())
		return
	}
	if caller.ChangeUsers(fsm.ReplaceUsers(users), out) {
		caller.HandOff()
		ac.Node.Logins.Replace(users)
	}
}

// aclSave makes all nodes write their files. Otherwise an ACL LOAD that reaches another node would bring deleted users back.
func (ac *ACL) aclSave(caller session.Caller, _ [][]byte, out reply.Sink) {
	if aclFile(ac.Node.Config, out) == "" {
		return
	}
	problem := caller.AwaitCluster()
	if problem == "" {
		_, problem = ac.currentUsers(caller)
	}
	if problem != "" {
		out.Error(problem)
		return
	}
	caller.HandOff()
	if ac.save() != nil {
		out.Error("ERR There was an error trying to save the ACLs. Please check the server logs for more information")
		return
	}
	if ac.Node.Machine.HasLevel(fsm.LevelDefaults) {
		problem = ac.saveElsewhere(caller)
	}
	okOrError(out, problem)
}

// save writes this node's users to its ACL file, if it has one. It logs errors.
func (ac *ACL) save() error {
	path := ac.Node.Config.Get("aclfile")
	if path == "" {
		return nil
	}
	ac.saving.Lock()
	defer ac.saving.Unlock()
	text := ac.notation().Text(ac.Node.Machine.Access().Users)
	if err := config.ReplaceFile(path, []byte(text), 0o600); err != nil {
		ac.Node.Log.Warn("the ACL file cannot be written", "error", err)
		return err
	}
	if saved, err := acl.Load(path, text, ac.Node.Commands.Specs, ac.Node.Machine.AllChannels()); err == nil {
		ac.Node.Logins.Replace(saved)
	}
	return nil
}

// AskSave is the first byte of a request for server.Server.HandleAsk. The index of the last change of users follows, as a varint.
const AskSave = 'V'

// saveElsewhere makes the other nodes write their ACL files. It returns an error text if one of them has not confirmed that.
func (ac *ACL) saveElsewhere(caller session.Caller) (problem string) {
	request := binary.AppendUvarint([]byte{AskSave}, ac.Node.Machine.Access().Index)
	ctx := caller.Client().Begin()
	defer caller.Client().Deadline.End()
	if _, failed := ac.Node.AskOthers(ctx, request); failed != "" {
		return fmt.Sprintf(errs.NotSavedAt, ac.Node.NodeName(failed))
	}
	return ""
}

// AnswerSave answers a request of the kind AskSave. It writes the ACL file once this node's users are as recent as the sender's.
func (ac *ACL) AnswerSave(ctx context.Context, request []byte) error {
	usersAt, size := binary.Uvarint(request)
	if size <= 0 || !ac.Node.Ready.Load() {
		return core.ErrNotReady
	}
	if err := ac.Node.AwaitUsers(ctx, usersAt); err != nil {
		return err
	}
	return ac.save()
}

// LoadUsers reads an ACL file. allChannels says whether new users may use all channels. The errors have the same text as those of ACL LOAD.
func LoadUsers(path string, table *command.Table, allChannels bool) (*acl.Users, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		if e, ok := errors.AsType[*fs.PathError](err); ok {
			err = e.Err
		}
		reason := err.Error()
		return nil, fmt.Errorf("Error loading ACLs, opening file '%s': %s", path, strings.ToUpper(reason[:1])+reason[1:])
	}
	return acl.Load(path, string(content), table, allChannels)
}
