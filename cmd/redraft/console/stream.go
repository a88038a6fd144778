package console

import (
	"net/http"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/observe"
)

// serveStream sends the content of a live page every second, for as long as the viewer is allowed to see it.
func (c *console) serveStream(w http.ResponseWriter, r *http.Request, p *page) error {
	if err := c.requests.enter("The console is busy."); err != nil {
		return err
	}
	conn, err := connect(r, c.Dial)
	c.requests.leave()
	if err != nil {
		return err
	}
	defer conn.Close()
	err = p.parse(w, r)
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("X-Accel-Buffering", "no") // tells nginx not to buffer the events
	err = c.streams.enter("Too many console pages are open. This page will resume when you close another one.")
	if err == nil {
		defer c.streams.leave()
	}
	tick := time.NewTicker(observe.Interval)
	defer tick.Stop()
	for err == nil && r.Method == http.MethodGet {
		err = fillView(p, conn)
		if err != nil {
			break
		}
		if c.send(w, p) != nil {
			return nil
		}
		select {
		case <-r.Context().Done():
			return nil
		case <-tick.C:
		}
		err = c.admit(r)
		if err == nil {
			err = conn.CheckLogin()
		}
	}
	if err != nil {
		sendEnd(w, failureOf(err))
	}
	return nil
}

// send sends the content of a page as one event.
func (c *console) send(w http.ResponseWriter, p *page) error {
	var html strings.Builder
	if err := c.templates().ExecuteTemplate(&html, "content", p); err != nil {
		return err
	}
	return sendEvent(w, "message", html.String())
}

// sendEnd tells the page why its stream ends. If the viewer is no longer admitted, the page reloads, and then shows the rejection.
func sendEnd(w http.ResponseWriter, f failure) {
	event := "paused"
	if f.status != http.StatusServiceUnavailable {
		event = "refused"
	}
	_ = sendEvent(w, event, f.text)
}

// sendEvent writes a server-sent event, in the format of the HTML standard.
func sendEvent(w http.ResponseWriter, name, data string) error {
	control := http.NewResponseController(w)
	_ = control.SetWriteDeadline(time.Now().Add(writeTimeout))
	data = strings.NewReplacer("\n", "\ndata: ", "\r", "").Replace(data)
	if _, err := w.Write([]byte("event: " + name + "\ndata: " + data + "\n\n")); err != nil {
		return err
	}
	return control.Flush()
}
