package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/server/identity/authority"
)

// markup would add an image to a page that did not escape it, in any context.
const markup = `"'></textarea></pre><img src=x onerror=alert(1)>`

// seeAsText is like see, but also checks that markup has not become an element.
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
		p.MustEventually("SET", key, c.value)
		b.openKey(p, key)
		b.seeAsText("#view", markup, c.shown)
		b.save("value.png", "light")
		b.click("a[href^=edit]")
		b.seeAsText("#change", "Edit the string "+markup)
		b.expect("document.querySelector('textarea').value += '!'", "!")
		b.save("edit.png", "light")
		b.click("#change button")
		b.seeAsText("#change", "Current value", "New value")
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
	p.MustEventually("XADD", "orders", "1-1", markup, markup)
	p.MustEventually("XGROUP", "CREATE", "orders", markup, "0")
	p.MustEventually("XREADGROUP", "GROUP", markup, "anna", "STREAMS", "orders", ">")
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

// TestConsoleHTTPS uses a live page, the editor and the prompt over HTTPS, with a password. Then a page of another origin
// sends a form, which must change nothing although the browser is logged in.
func TestConsoleHTTPS(t *testing.T) { harness.Loopback(t, testConsoleHTTPS) }

func testConsoleHTTPS(t *harness.T) {
	b := startBrowser(t, chromedp.Flag("ignore-certificate-errors", true)) // TestConsoleOverTLS verifies the certificate
	cert, key := authority.New(t).Issue(authority.Leaf{Name: "node"})
	p := t.MonitoredNode("node", "--http-tls", "yes", "--tls-cert-file", cert, "--tls-key-file", key, "--http-console-writes", "yes",
		"--requirepass", "pw")
	p.Auth = "pw"
	p.Start().Ready()
	b.do(chromedp.Navigate("https://default:pw@" + p.MonitoredAt()))
	b.expect("document.querySelector('#nodes a').href", "https://"+p.MonitoredAt())
	p.MustAll("SET k old")
	b.see(".summary dd", "1")

	b.click("nav a[href$='/keys']")
	b.click("#view a[href*='key=k']")
	b.click("a[href^=edit]")
	b.expect("document.querySelector('textarea').value = 'new'", "new")
	b.click("#change button")
	b.click("button[name=confirm]")
	b.see(".banner", "saved")
	b.click("nav a[href$=prompt]")
	b.expect("location.pathname + document.readyState", "/promptcomplete")
	b.do(chromedp.SendKeys(chromedp.CSS("#line"), "GET k\r"))
	b.see("#transcript", `"new"`)

	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprintf(w, `<html><form method="post" action="https://%s/prompt">
			<input name="line" value="DEL k"><button name="confirm" value="yes">Run</button></form>`, p.MonitoredAt())
	}))
	defer other.Close()
	b.do(chromedp.Navigate(other.URL))
	b.click("button")
	b.see(".failure", "Other sites")
	expectReply(p, "GET k", "new")
}

func expectReply(p *harness.Node, line, want string) {
	p.T.Helper()
	if got := fmt.Sprint(p.Must(strings.Fields(line)...)); got != want {
		p.T.Errorf("%s: got %.200q, want %q", line, got, want)
	}
}
