package main

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strings"
	"text/tabwriter"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/server/config"
)

// devTable returns a row for each node, with its ports, its process ID and its console.
func devTable(children []*child) (rows [][]slog.Attr) {
	for _, node := range children {
		line, err := cmdline.Parse(node.cmd.Args[1:], os.Getenv)
		if err != nil {
			continue // the configuration file has been broken since the node read it
		}
		c := line.Node.Config
		row := []slog.Attr{slog.String("node", node.name), slog.Int64("port", c.Int("port"))}
		for _, name := range []string{"tls-port", "sentinel-port"} {
			if port := c.Int(name); port != 0 {
				row = append(row, slog.Int64(strings.ReplaceAll(name, "-", "_"), port))
			}
		}
		rows = append(rows, append(row, slog.Int("node_pid", node.cmd.Process.Pid), slog.String("console", consoleURL(c))))
	}
	return rows
}

// consoleURL returns the URL of a node's console, or "" if a browser on this machine cannot open it.
func consoleURL(c *config.Config) string {
	host := devHost(c.Get("bind"))
	isLoopback := host == "localhost" || net.ParseIP(host).IsLoopback()
	isServed := c.Get("http-console") == "yes" || (c.Get("http-console") == "auto" && isLoopback)
	if c.Int("http-port") == 0 || !isServed {
		return ""
	}
	scheme := "http"
	if c.Bool("http-tls") {
		scheme = "https"
	}
	return cmp.Or(c.Get("http-console-url"), scheme+"://"+net.JoinHostPort(host, c.Get("http-port"))+"/")
}

// formatTable returns the result of devTable as text, with a heading and aligned columns.
func formatTable(rows [][]slog.Attr) string {
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	title := strings.NewReplacer("NODE_", "", "_", " ")
	for i, row := range rows {
		var titles, cells []string
		for _, a := range row {
			titles = append(titles, title.Replace(strings.ToUpper(a.Key)))
			cells = append(cells, cmp.Or(a.Value.String(), "-"))
		}
		if i == 0 {
			_, _ = fmt.Fprintln(table, strings.Join(titles, "\t")) // a Builder does not fail
		}
		_, _ = fmt.Fprintln(table, strings.Join(cells, "\t"))
	}
	_ = table.Flush()
	return text.String()
}
