//go:build operations

package monitoring

import (
	"fmt"
	"net/url"
	"strings"

	"github.com/chromedp/chromedp"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// markup would add an image to a page that did not escape it, in any context.
const markup = `"'></textarea></pre><img src=x onerror=alert(1)>`

// seeAsText is see, and checks that markup has not become an element.
func (b *browser) seeAsText(selector string, want ...string) {
	b.t.Helper()
	b.see(selector, want...)
	b.expect("document.querySelector('main img')", "null")
}

func (b *browser) openKey(p *harness.Node, key string) {
	b.t.Helper()
	address := "http://" + p.MonitoredAt() + "/keys?key=" + url.QueryEscape(key)
	harness.ExpectConsolePage(b.t, address, 200, "Type: ") // the node's copy may lag
	b.do(chromedp.Navigate(address))
}

// editValues appends to values that a text field could mangle. All other bytes must stay.
func editValues(b *browser, p *harness.Node) {
	for i, c := range []struct{ value, shown string }{
		{"\n\ttwo\nlines \\n ü " + markup, markup},
		{"a\r\nb\x00\xff\\" + markup, `a\r\nb\x00\xff\\` + markup},
		{`{"name":"<img src=x>","tags":["a","b"],"total":1.50}`, `{ "name": "<img src=x>", "tags": [ "a", "b" ], "total": 1.50 }`},
	} {
		key := fmt.Sprint(markup, ":\xff\r", i)
		p.Insist("SET", key, c.value)
		b.openKey(p, key)
		b.seeAsText("#view", markup, c.shown)
		b.save("value.png", "light")
		b.click("a[href^=edit]")
		b.seeAsText("#change", "Edit the string "+markup)
		b.expect("document.querySelector('textarea').value += '!'", "!")
		b.save("edit.png", "light")
		b.click("#change button")
		b.seeAsText("#change", "Present value", "New value")
		b.save("review.png", "light")
		b.click("button[name=confirm]")
		b.see(".banner", "saved")
		if got := p.Must("GET", key); got != c.value+"!" {
			b.t.Errorf("%q has become %q", c.value, got)
		}
	}
	b.click("a[href^=delete]")
	b.seeAsText("#change", "Delete the string "+markup)
	b.click("button[name=confirm]")
	b.see(".banner", "deleted")
}

// browseTree opens the prefix of the two keys that editValues has left, and then a stream.
func browseTree(b *browser, p *harness.Node) {
	p.Insist("XADD", "orders", "1-1", markup, markup)
	p.Insist("XGROUP", "CREATE", "orders", markup, "0")
	p.Insist("XREADGROUP", "GROUP", markup, "anna", "STREAMS", "orders", ">")
	b.click("nav a[href$=tree]")
	b.seeAsText(".tree", "session:*", `"'></* 2`)
	b.expect("document.querySelectorAll('details').forEach(d => d.open = true)", "undefined")
	b.save("tree.png", "light")
	b.click(".tree a[href^=tree][href*=onerror]")
	b.seeAsText("#view", "Keys measured: 2,", markup+`:\xff\r0`)
	b.openKey(p, "orders")
	b.seeAsText("main", "Consumer groups", markup+" 1 1 0 1-1", markup+" anna 1")
	b.save("stream.png", "dark")
}

func usePrompt(b *browser, p *harness.Node) {
	typeText := func(text string) { b.do(chromedp.SendKeys(chromedp.CSS("#line"), text)) }
	b.do(chromedp.Navigate("http://" + p.MonitoredAt() + "/prompt"))
	typeText("SET k \"<img>\"\r")
	b.seeAsText("#transcript", "SET may change data")
	expectReply(p, "EXISTS k", "0")
	b.click("button[name=confirm]")
	b.see("#transcript", "OK")
	expectReply(p, "GET k", "<img>")
	typeText("xran\torders - +\rhg")
	b.seeAsText("#transcript", "OK", "XRANGE orders", strings.TrimPrefix(markup, `"`))
	b.see("#hints", "HGET key field")
	b.save("prompt.png", "light")
}
