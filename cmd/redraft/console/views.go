package console

import (
	"net/http"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/observe"
)

// showView fills the page of one of observe.Views.
func (c *console) showView(r *http.Request, p *page, conn *observe.Conn) error {
	if p.View.OnRequest && r.Method != http.MethodPost {
		return fillSummary(p, conn)
	}
	if p.View.OnRequest || p.View.Tree {
		if err := c.searches.enter("The console is measuring keys for another page. Try again in ten seconds."); err != nil {
			return err
		}
		defer c.searches.leave()
	}
	return fillView(p, conn)
}

// fillSummary reads the state of the cluster into p.Sample, and fills the charts if the page is the overview. An error reply is shown in
// place of the cluster's status.
func fillSummary(p *page, conn *observe.Conn) (err error) {
	isOverview := p.View.Name == ""
	if !isOverview {
		conn.SkipHistory()
	}
	p.Charts = nil
	p.Sample, err = conn.Sample()
	if endsPage(err) {
		return err
	} else if err != nil {
		p.Status = observe.Cell{Text: err.Error(), Tone: observe.Warning}
		return nil
	}
	p.Status = p.Sample.Status()
	if isOverview {
		fillCharts(p)
	}
	return nil
}

func fillCharts(p *page) {
	var history observe.History
	history.Add(p.Sample)
	p.ChartNote = history.Note()
	if p.Minutes == 0 {
		p.Charts = history.Charts()
	} else {
		p.Charts = history.ChartsOfLast(time.Duration(p.Minutes) * time.Minute)
	}
}

// fillView reads the summary and the view's table. An error reply becomes a note on the page.
func fillView(p *page, conn *observe.Conn) (err error) {
	err = fillSummary(p, conn)
	if err != nil {
		return err
	}
	p.Table, err = p.View.Load(conn, p.Query)
	p.LoadFailed = err != nil
	if err != nil {
		p.Table.Note = err.Error()
	}
	if p.View.Live && endsPage(err) {
		return err
	}
	return nil
}

// endsPage reports whether an error concerns the connection or the login, and not just one command.
func endsPage(err error) bool {
	return err != nil && (!observe.Refused(err) || observe.NeedsLogin(err))
}
