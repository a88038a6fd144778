package top

import (
	"context"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"

	"github.com/redraftdb/redraft/cmd/redraft/observe"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// startModel returns a model that has taken one sample of a redis-server with some keys. TestOperationsTop uses real nodes.
func startModel(t *testing.T) *model {
	t.Helper()
	addr := redistest.StartTCP(t)
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_, _ = fmt.Fprintf(conn, "SET \"a\\x1b[2J日本\" %sEND\r\nRPUSH list %s\r\nQUIT\r\n", strings.Repeat("v", 300), strings.Repeat("element ", 70))
	_, _ = io.ReadAll(conn)
	m, err := newModel(t.Context(), Options{Addr: addr, Dial: func(_ context.Context, addr string) (net.Conn, error) { return net.Dial("tcp", addr) }})
	if err != nil {
		t.Fatal(err)
	}
	m.Update(tea.WindowSizeMsg{Width: 80, Height: 24})
	m.Update(m.Init()())
	return m
}

// hit presses a key, waits for the command that it starts, and returns the screen without styles.
func hit(m *model, key rune) string {
	msg := tea.KeyPressMsg{Code: key}
	if key > ' ' && key < 0x7f {
		msg.Text = string(key)
	}
	if _, cmd := m.Update(msg); cmd != nil {
		m.Update(cmd())
	}
	return ansi.Strip(m.View().Content)
}

func TestKeys(t *testing.T) {
	t.Parallel()
	m := startModel(t)
	for i, step := range []struct {
		key  rune
		want string
	}{
		{'4', "redraft-top"}, {tea.KeyTab, `a\x1b[2J日本`}, {tea.KeyEnter, "vEND"}, {tea.KeyEscape, "Keys in database 0"},
		{tea.KeyDown, ""}, {tea.KeyEnter, "Length in elements: 70"}, {tea.KeyEnd, " 49   element"}, {tea.KeySpace, " 50   element"},
		{'/', "Pattern:"}, {'q', "Pattern: q"}, {tea.KeyEnter, "No keys found"}, {'+', "Keys in database 1"}, {'-', "Keys in database 0"},
		{'6', "Press r"}, {'r', "Keys measured: 2"}, {tea.KeyEnter, "Type: "},
		{'7', "Memory by prefix"}, {'/', "Prefix:"}, {'l', ""}, {tea.KeyEnter, "100.0 %"}, {tea.KeyEnter, "Type: list"},
	} {
		if screen := hit(m, step.key); !strings.Contains(screen, step.want) {
			t.Fatalf("step %d: the screen lacks %q:\n%s", i, step.want, screen)
		}
	}
}

func TestLateTableIsDropped(t *testing.T) {
	t.Parallel()
	m := startModel(t)
	late := m.press("5")()
	hit(m, '3')
	m.Update(late)
	if m.table.Title != "Slow log" {
		t.Errorf("the view of the slow log shows %q", m.table.Title)
	}
}

// TestScreenSizes: each view must fill a terminal of any size, and not exceed it.
func TestScreenSizes(t *testing.T) {
	t.Parallel()
	m := startModel(t)
	for view := range observe.Views() {
		hit(m, rune('1'+view))
		for _, m.width = range []int{0, 3, 20, 37, 80, 200} {
			for _, m.height = range []int{0, 2, 9, 24, 60} {
				lines := m.draw()
				for _, line := range lines {
					if len(lines) != max(2, m.height) || ansi.StringWidth(line) > max(2, m.width) {
						t.Fatalf("view %d in %d by %d cells: got %d lines, among them %q", view, m.width, m.height, len(lines), line)
					}
				}
			}
		}
	}
}

func TestPlot(t *testing.T) {
	t.Parallel()
	p := newPlot(2, 1)
	p.connect(observe.Point{X: 0, Y: 0}, observe.Point{X: 1, Y: 1}, "")
	if got := p[0][0].String() + p[0][1].String(); got != "⡠⠊" {
		t.Errorf("got %q for a rising line", got)
	}
}

// TestDialErrorIsPrintable: the error of a TLS handshake quotes names from the certificate of whoever has answered.
func TestDialErrorIsPrintable(t *testing.T) {
	t.Parallel()
	dial := func(context.Context, string) (net.Conn, error) {
		return nil, x509.HostnameError{Certificate: &x509.Certificate{DNSNames: []string{"\x1b[2J"}}, Host: "node"}
	}
	if err := Run(t.Context(), Options{Dial: dial}); err == nil || strings.Contains(err.Error(), "\x1b") {
		t.Errorf("got the error %q", err)
	}
}

func TestEditedPrefixKeepsItsBytes(t *testing.T) {
	t.Parallel()
	m := startModel(t)
	hit(m, '7')
	m.query.Prefix = "\xff:日"
	for _, key := range []rune{'/', tea.KeyBackspace, 'a', tea.KeyEnter} {
		hit(m, key)
	}
	if m.query.Prefix != "\xff:a" {
		t.Errorf("got the prefix %q", m.query.Prefix)
	}
}

func TestLongLegendWraps(t *testing.T) {
	t.Parallel()
	c := observe.Chart{Series: []observe.Series{{Name: strings.Repeat("a", 35), Now: "1"}, {Name: "last", Now: "2"}}}
	if lines := drawChart(c, 40, 4); len(lines) != 7 || ansi.Strip(lines[2]) != "last 2" {
		t.Errorf("got %q", lines)
	}
}
