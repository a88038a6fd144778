package browser

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

var imageDir = flag.String("console.images", "", "directory to which the tests write pictures; "+
	"TestConsole and TestTopPicture then each take two minutes, to fill its charts")

// A browser is a tab of headless Chromium.
type browser struct {
	t   *harness.T
	ctx context.Context
}

func startBrowser(t *harness.T, more ...chromedp.ExecAllocatorOption) *browser {
	t.Helper()
	harness.RequirePrograms(t, "chromium")
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath("chromium"), chromedp.NoSandbox,
		chromedp.StartTimeout(2*time.Minute), chromedp.Flag("disable-lcd-text", true),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1")) // the browser must not reach other machines
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewExecAllocator(ctx, append(options, more...)...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	b := &browser{t, ctx}
	b.do(chromedp.EmulateViewport(1200, 600))
	return b
}

func (b *browser) do(steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	if err := chromedp.Do(b.ctx, steps...); err != nil {
		b.t.Fatal(err)
	}
}

// evaluate returns the value of a JavaScript expression as text, or the error. All white space becomes one space.
func (b *browser) evaluate(expression string) string {
	time.Sleep(50 * time.Millisecond)
	text, err := chromedp.Run(b.ctx, chromedp.Evaluate[string]("String("+expression+")"))
	if err != nil {
		return "failed: " + err.Error()
	}
	return strings.Join(strings.Fields(text), " ")
}

// expect waits until the value of an expression contains all of want.
func (b *browser) expect(expression string, want ...string) {
	b.t.Helper()
	redistest.Eventually(b.t, expression, func() error { return harness.ContainsEach(b.evaluate(expression), want...) })
}

// see waits until an element shows all of want.
func (b *browser) see(selector string, want ...string) {
	b.t.Helper()
	b.expect(fmt.Sprintf("document.querySelector(%q).innerText", selector), want...)
}

// click clicks on an element. It finds and clicks in one step, since a live page replaces its elements.
func (b *browser) click(selector string) {
	b.t.Helper()
	b.expect(fmt.Sprintf("document.querySelector(%q).click() ?? 'clicked'", selector), "clicked")
}

// pointAt moves the mouse to a position in the viewport.
func (b *browser) pointAt(x, y float64) {
	b.t.Helper()
	if _, err := chromedp.Call(b.ctx, input.DispatchMouseEvent, input.DispatchMouseEventParams{Type: "mouseMoved", X: x, Y: y}); err != nil {
		b.t.Fatal(err)
	}
}

// save writes a picture of the page in a colour scheme, if pictures are wanted.
func (b *browser) save(name, scheme string) {
	b.t.Helper()
	if *imageDir == "" {
		return
	}
	_, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia,
		emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
	if err != nil {
		b.t.Fatal(err)
	}
	png, err := chromedp.Run(b.ctx, chromedp.FullScreenshot(100))
	if err == nil {
		err = os.WriteFile(filepath.Join(*imageDir, name), png, 0o644)
	}
	if err != nil {
		b.t.Fatal(err)
	}
}

// fillCharts lets half of the time of the shortest chart pass, if pictures are wanted.
func fillCharts() {
	if *imageDir != "" {
		time.Sleep(time.Minute + 5*time.Second)
	}
}

// TestConsole opens the console of a follower in Chromium, and kills the leader. The page must show the failover without a
// reload. Then it browses and edits keys, uses the prompt, and kills the node of the console too.
func TestConsole(t *testing.T) { harness.Loopback(t, testConsole) }

func testConsole(t *harness.T) {
	b := startBrowser(t)
	nodes := startWatched(t)
	watched := nodes[2]
	overview := func() string { return b.evaluate("document.querySelector('main').innerText") }
	b.do(chromedp.Navigate("http://" + watched.MonitoredAt()))
	harness.AwaitLeaderShown(t, nodes, overview, "Healthy")
	b.expect("window.loadedOnce = 'yes'", "yes")
	fillCharts()

	old := harness.LeaderOtherThanLast(t, nodes)
	nodes[old].Kill()
	harness.AwaitLeaderShown(t, []*harness.Node{nodes[1-old], watched}, overview, "1 of 3 nodes down", nodes[old].Addr+" voter down")
	b.expect("[...document.querySelectorAll('.chart')].map(c => [...c.querySelectorAll('.line')].some(l => l.getBBox().width > 0))",
		"true,true,true,true,true,true")
	b.expect("window.loadedOnce", "yes")
	b.expect("performance.getEntriesByType('resource').every(r => r.name.startsWith(location.origin))", "true")
	b.see("#view", "outage "+nodes[old].Addr+" is down")
	fillCharts()
	b.save("console.png", "light")
	hoverOverElection(b)

	browseKeys(b, watched)
	watched.Must("CONFIG", "SET", "http-console-writes", "yes")
	editValues(b, watched)
	browseTree(b, watched)
	usePrompt(b, watched)
	b.click("nav a[href$=clients]")
	b.see("#view", "redraft-console")
	b.see("#scope", "only the clients of this node", nodes[1-old].Addr)
	watched.Kill()
	b.see("#notice", "is not answering")
	watched.Start()
	b.expect("document.getElementById('notice').hidden", "true")
}

// hoverOverElection points at the newest election in the first chart. The tooltip must stay when the page is refreshed.
func hoverOverElection(b *browser) {
	b.do(chromedp.EmulateViewport(1200, 1300)) // the whole page
	defer b.do(chromedp.EmulateViewport(1200, 600))
	b.expect(`[...document.querySelectorAll('.chart .times text')].every(t => /^\d\d:\d\d/.test(t.textContent)) &&
		document.querySelector('.chart .times').childElementCount > 1`, "true")
	redistest.Eventually(b.t, "the tooltip of an election", func() error { // the marker moves with each step
		var x, y float64
		position := b.evaluate(`(r => Math.floor(r.x - 1) + " " + (r.y + 20))(
			[...document.querySelector('.chart').querySelectorAll('.election')].at(-1).getBoundingClientRect())`)
		if _, err := fmt.Sscan(position, &x, &y); err != nil {
			return fmt.Errorf("the marker is at %q", position)
		}
		b.pointAt(x, y)
		return harness.ContainsEach(b.evaluate("tooltip.hidden || tooltip.innerText"), "reads", "writes", "is the leader in term")
	})
	b.save("hover.png", "light")
	b.expect("window.oldChart = document.querySelector('.chart')", "HTMLElement")
	b.expect("oldChart.isConnected", "false")
	text := b.evaluate("tooltip.hidden || tooltip.innerText")
	if !regexp.MustCompile(`^\d\d:\d\d:\d\d .* reads [\d,]+ writes`).MatchString(text) {
		b.t.Errorf("after a refresh, the tooltip has %q", text)
	}
	b.pointAt(0, 0)
	b.expect("tooltip.hidden", "true")
}

// browseKeys finds and opens a key whose name and value would be a script if they were not escaped.
func browseKeys(b *browser, p *harness.Node) {
	const attack = "<img src=x onerror=alert(1)>"
	redistest.Eventually(b.t, "a write", func() error {
		_, err := p.Ask("HSET", "odd:\xff"+attack, "field", strings.Repeat(attack, 200))
		return err
	})
	b.click("nav a[href$='/keys']")
	b.see("#view", "Keys in database 0")
	b.do(chromedp.SendKeys(chromedp.CSS("input[name=match]"), "odd:*"))
	b.click("form.search button")
	b.expect("location.search", "odd")
	b.see("#view", `odd:\xff`+attack+" hash 1")
	b.click("#view td a")
	b.see("#view", "Type: hash", "field "+attack)
	b.click("nav a[href$=bigkeys]")
	b.see("form.search", "Find big keys")
	b.click("form.search button")
	b.see("#view tbody tr", attack)
}

// TestConsoleWork keeps the overview of a follower open during a migration, and while slots move.
func TestConsoleWork(t *testing.T) { harness.Loopback(t, testConsoleWork) }

func testConsoleWork(t *harness.T) {
	b := startBrowser(t)
	old := t.StartRedis("--repl-diskless-sync-delay", "0")
	c := &harness.SpreadCluster{T: t, Nodes: t.MonitoredCluster(harness.AvoidElections()...)}
	b.do(chromedp.Navigate("http://" + c.Nodes[0].MonitoredAt()))
	b.click("#nodes a[href*='" + c.Nodes[2].MonitoredAt() + "']")
	b.see(".summary", c.Nodes[2].Addr, "Healthy")

	old.Must("EVAL", "for i = 1, 5000 do redis.call('SET', i, string.rep(redis.sha1hex(i), 5)) end", "0")
	c.Admin("REPLICAOF", "127.0.0.1", old.Port())
	b.see(".summary", "Migrating from "+old.Addr, "writes are refused", "5,000")
	b.see("#work", "migration", "applying its writes")
	b.save("migration.png", "light")
	c.Admin("REPLICAOF", "NO", "ONE")
	b.see("#status", "Healthy")

	c.Admin("CONFIG", "SET", "cluster-move-rate", "16kb")
	c.Admin("RAFT", "SPREAD")
	b.see("#work", "Moving slots", " of ")
	b.expect("document.querySelector('#work progress').value < 1", "true")
	b.see("#groups .legend", "group 0", "moving to group 3")
	b.see("#status", "slots move")
	if *imageDir != "" {
		b.expect("document.querySelector('#work progress').value > 0", "true")
	}
	b.save("move.png", "dark")
	c.Admin("CONFIG", "SET", "cluster-move-rate", "0")
	b.see(".summary", "Healthy", "5,000")
	b.see("#groups .legend", "group 1 group 2 group 3")
	b.expect("document.querySelector('#work')", "null")
}
