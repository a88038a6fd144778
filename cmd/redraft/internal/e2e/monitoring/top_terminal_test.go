//go:build operations

package monitoring

import (
	"fmt"
	"html"
	"net/url"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/identity/authority"
)

// A terminal is a window of a tmux server of its own.
type terminal struct {
	t      *harness.T
	socket string
}

// startTerminal runs a command line of the shell in a terminal.
func startTerminal(t *harness.T, line string) *terminal {
	t.Helper()
	harness.RequirePrograms(t, "tmux")
	term := &terminal{t, filepath.Join(t.TempDir(), "tmux")}
	term.tmux("new-session", "-d", "-x", "132", "-y", "36", line+"; echo exit status $?; read end")
	t.Cleanup(func() { term.tmux("kill-server") })
	return term
}

func (term *terminal) tmux(args ...string) string {
	term.t.Helper()
	out, errs, status := term.t.Execute(nil, "tmux", append([]string{"-u", "-f", "/dev/null", "-S", term.socket}, args...)...)
	if status != 0 {
		term.t.Fatalf("tmux %q: %s", args, errs)
	}
	return out
}

// screen returns what the terminal shows. All white space becomes one space.
func (term *terminal) screen() string {
	time.Sleep(100 * time.Millisecond)
	return strings.Join(strings.Fields(term.tmux("capture-pane", "-p")), " ")
}

// see waits until the screen shows all of want.
func (term *terminal) see(want ...string) {
	term.t.Helper()
	redistest.Eventually(term.t, "the screen", func() error { return harness.ContainsEach(term.screen(), want...) })
}

// TestOperationsTop runs `redraft top` in a terminal, and kills the leader that it watches. It must go on with another member.
func TestOperationsTop(t *testing.T) { harness.Loopback(t, testOperationsTop) }

func testOperationsTop(t *harness.T) {
	harness.RequireOperations(t)
	nodes := startWatched(t)
	old := leaderBesidesLast(t, nodes)
	nodes[old].Must("ACL", "SETUSER", "alice", "on", ">pw", "~*", "+@all")
	nodes[old].Must("RPUSH", "odd:\x1b[2J", "first", "second")
	command := t.Program() + " top --user alice --port "
	startTerminal(t, command+nodes[old].Port()).see("WRONGPASS", "--pass", "exit status 1")
	command = "REDISCLI_AUTH=pw " + command
	term := startTerminal(t, command+nodes[old].Port())
	awaitLeaderShown(t, nodes, term.screen, nodes[old].Addr+" ● Healthy", "Operations a second", "Replication lag")
	stays := startTerminal(t, command+nodes[2].Port())
	stays.see("● Healthy")
	fillCharts()

	nodes[old].Kill()
	for _, each := range []*terminal{term, stays} {
		awaitLeaderShown(t, []*harness.Node{nodes[1-old], nodes[2]}, each.screen, "1 of 3 nodes down", nodes[old].Addr+" voter down")
	}
	fillCharts()
	if *imageDir != "" {
		b := startBrowser(t)
		b.do(chromedp.EmulateViewport(1088, 600), chromedp.Navigate("data:text/html;charset=utf-8,"+
			url.PathEscape(screenAsHTML(stays.tmux("capture-pane", "-p", "-e", "-N")))))
		b.save("top.png", "dark")
	}

	stays.tmux("send-keys", "n")
	stays.see(nodes[1-old].Addr + " ●")
	term.tmux("send-keys", "4")
	term.see("redraft-top alice")
	term.tmux("send-keys", "5", "/", "odd*", "Enter")
	term.see(`odd:\x1b[2J list 2`)
	term.tmux("send-keys", "Enter")
	term.see("0 first 1 second")
	term.tmux("send-keys", "q")
	term.see("exit status 0")
}

// TestOperationsTopTLS watches a node that has only TLS, and demands certificates of its clients.
func TestOperationsTopTLS(t *testing.T) { harness.Loopback(t, testOperationsTopTLS) }

func testOperationsTopTLS(t *harness.T) {
	harness.RequireOperations(t)
	ca := authority.New(t)
	config, cert, key := harness.SecureClient(t, ca)
	p := t.NewSecureNode("node", config, harness.SecureFlags(ca, ca, "node")...).Start().Ready()
	startTerminal(t, fmt.Sprintf("%s top --port %s --tls --cacert %s --cert %s --key %s", t.Program(), p.Port(), ca.File, cert,
		key)).see("● Healthy")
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
				switch n, _ := strconv.Atoi(code); {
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
