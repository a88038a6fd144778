package browser

import (
	"fmt"
	"html"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestTopPicture takes a picture of `redraft top` a minute after a failover.
func TestTopPicture(t *testing.T) { harness.Loopback(t, testTopPicture) }

func testTopPicture(t *harness.T) {
	if *imageDir == "" {
		t.Skip("skipped without -console.images")
	}
	nodes := startWatched(t)
	old := harness.LeaderOtherThanLast(t, nodes)
	term := harness.StartTerminal(t, t.Program()+" top --port "+nodes[2].Port())
	term.See("● Healthy")
	fillCharts()
	nodes[old].Kill()
	harness.AwaitLeaderShown(t, []*harness.Node{nodes[1-old], nodes[2]}, term.Screen, "1 of 3 nodes down")
	fillCharts()
	page := screenAsHTML(term.Tmux("capture-pane", "-p", "-e", "-N"))
	b := startBrowser(t)
	b.do(chromedp.EmulateViewport(1088, 600), chromedp.Navigate("data:text/html;charset=utf-8,"+url.PathEscape(page)))
	b.save("top.png", "dark")
}

// screenAsHTML returns a page that looks like a terminal with a screen. It knows the escape sequences that `redraft top` uses.
func screenAsHTML(screen string) string {
	var page strings.Builder
	page.WriteString(`<style>body{margin:16px;background:#12161e;color:#dde2ea;font:13px/17px "DejaVu Sans Mono",monospace;white-space:pre}` +
		`span{display:inline-block;width:8px}</style>`)
	colours := map[int]string{31: "#ff7470", 32: "#4fc97b", 33: "#f0b04a", 34: "#6ea3ff", 35: "#b891f5", 36: "#3ccfbf"}
	stresses := map[int]string{1: "font-weight:bold", 2: "opacity:.6", 7: "background:#dde2ea;color:#12161e"}
	colour, stress := "", ""
	for _, token := range regexp.MustCompile(`(?s)\x1b\[([\d;]*)m|.`).FindAllStringSubmatch(screen, -1) {
		switch {
		case token[0] == "\n":
			page.WriteString("<br>")
		case token[0][0] != '\x1b':
			fmt.Fprintf(&page, `<span style="color:%s;%s">%s</span>`, colour, stress, html.EscapeString(token[0]))
		default:
			for code := range strings.SplitSeq(token[1], ";") {
				n, _ := strconv.Atoi(code)
				switch {
				case n == 0:
					colour, stress = "", ""
				case n < 30:
					stress = stresses[n]
				case n < 40:
					colour = colours[n]
				}
			}
		}
	}
	return page.String()
}
