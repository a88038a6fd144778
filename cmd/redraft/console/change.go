package console

import (
	"errors"
	"net/http"
	"strconv"

	"github.com/redraftdb/redraft/cmd/redraft/console/internal/edit"
	"github.com/redraftdb/redraft/cmd/redraft/console/internal/prompt"
	"github.com/redraftdb/redraft/cmd/redraft/observe"
)

const writesAreOff = "This console is read-only. An operator can allow changes with CONFIG SET http-console-writes yes."

// A change is the form for an edit or a deletion. The URL names the target, because form fields do not preserve all bytes.
type change struct {
	Target  edit.Target
	Old     edit.Value
	Draft   edit.Draft
	Step    string // "edit", "review" or "delete"
	Problem string // why the last step failed
	// New is the value that Draft stands for. It is set in the review step.
	New string
}

// isConfirmed reports whether the viewer has pressed the button of a confirmation. Only the body of a POST can say so.
func isConfirmed(r *http.Request) bool { return r.PostForm.Get("confirm") == "yes" }

// useCurrentData selects a database, and turns off the stale reads that observe.Open enabled. It ignores a refusal to turn them off,
// because a user without that permission could not have enabled them either.
func useCurrentData(conn *observe.Conn, db int) error {
	if _, err := conn.Do(0, "RAFT", "CONSISTENCY", "linearizable"); endsPage(err) {
		return err
	}
	if db == 0 {
		return nil
	}
	_, err := conn.Do(0, "SELECT", strconv.Itoa(db))
	return err
}

// beginChange checks that changes are allowed, and reads the target into p.Change.
func beginChange(r *http.Request, p *page, conn *observe.Conn, step string) (err error) {
	if !p.Writes {
		return failure{http.StatusForbidden, writesAreOff}
	} else if !p.Query.HasKey {
		return failure{http.StatusBadRequest, "The URL does not specify a key."}
	}
	p.Change = &change{Step: step, Target: edit.Target{Key: p.Query.Key}}
	if r.Form.Has("element") {
		p.Change.Target.Element = new(r.Form.Get("element"))
	}
	err = fillSummary(p, conn)
	if err == nil {
		err = useCurrentData(conn, p.Query.DB)
	}
	if err == nil {
		p.Change.Old, err = edit.Read(conn, p.Change.Target)
	}
	return err
}

// editValue serves the steps of an edit: the text field, the review, and the confirmed change. After a problem the viewer is back at
// the text field, which still has the draft.
func editValue(r *http.Request, p *page, conn *observe.Conn) error {
	if err := beginChange(r, p, conn, "edit"); err != nil {
		return err
	}
	ch := p.Change
	if err := ch.Old.CheckEditable(ch.Target); err != nil || !r.PostForm.Has("text") {
		ch.Draft = ch.Old.DraftOf(ch.Old.Text)
		return err
	}
	ch.Draft = edit.Draft{Text: r.PostForm.Get("text"), Escaped: r.PostForm.Has("escaped")}
	value, err := ch.Old.Parse(ch.Draft)
	switch {
	case err != nil:
		p.reject(err)
	case r.PostForm.Get("version") != ch.Old.Version:
		p.reject(edit.ErrChanged)
	case isConfirmed(r):
		p.finishChange(conn, edit.Save(conn, ch.Target, ch.Old.Version, value), "saved")
	case !r.PostForm.Has("back"):
		ch.Step = "review"
		ch.New = value
	}
	return nil
}

// deleteValue asks for confirmation, and then deletes the value.
func deleteValue(r *http.Request, p *page, conn *observe.Conn) error {
	err := beginChange(r, p, conn, "delete")
	if err == nil && isConfirmed(r) {
		p.finishChange(conn, edit.Delete(conn, p.Change.Target, r.PostForm.Get("version")), "deleted")
	}
	return err
}

// finishChange sends the viewer back to the key, or to the list if the key is gone. If err is not nil, it shows the form again with the
// error instead.
func (p *page) finishChange(conn *observe.Conn, err error, done string) {
	if err != nil {
		p.reject(err)
		return
	}
	// This read also waits until the node's own copy has the change, so that the next page shows it.
	kind, _ := conn.Do(0, "TYPE", p.Query.Key)
	p.redirect = link("keys", &observe.Query{DB: p.Query.DB, HasKey: kind.Text != "none", Key: p.Query.Key}) + "&done=" + done
}

func (p *page) reject(err error) {
	p.httpStatus = http.StatusConflict
	p.Change.Problem = explain(err, prompt.Changes)
	if rejection, ok := errors.AsType[edit.Rejection](err); ok {
		p.Change.Problem = string(rejection)
	}
}
