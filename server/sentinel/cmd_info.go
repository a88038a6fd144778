package sentinel

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/resp"
)

func infoCommands() []*command.Spec {
	return inGroup("server", "1.0.0", []*command.Spec{
		{Name: "info", Usage: "[section [section ...]]", Summary: "Describe the Sentinel port and the master", Handler: handler(infoCommand)},
		{Name: "role", Summary: "Return the word sentinel and the name of the master", Since: "2.8.12", Flags: command.Fast,
			Handler: handler(roleCommand)},
	})
}

func roleCommand(c *client, _ [][]byte) {
	c.out.Array(2)
	c.out.Text("sentinel")
	c.out.Array(1)
	c.out.Text(c.srv.options.MasterName)
}

func infoCommand(c *client, args [][]byte) {
	asked := func(word string) bool {
		return slices.ContainsFunc(args[1:], func(arg []byte) bool { return strings.EqualFold(string(arg), word) })
	}
	all := len(args) == 1 || asked("all") || asked("default") || asked("everything")
	var sections []string
	for _, section := range []struct {
		title string
		add   func(*Server, *fields)
	}{{"Server", serverInfo}, {"Clients", clientsInfo}, {"Stats", statsInfo}, {"Sentinel", sentinelInfo}} {
		if !all && !asked(section.title) {
			continue
		}
		var f fields
		section.add(c.srv, &f)
		var text strings.Builder
		text.WriteString("# " + section.title + "\r\n")
		for pair := range slices.Chunk(f, 2) {
			resp.WriteInfoField(&text, pair[0], pair[1])
		}
		sections = append(sections, text.String())
	}
	c.out.Text(strings.Join(sections, "\r\n")) // like Redis Sentinel 7.0, send a bulk string instead of a verbatim string
}

func serverInfo(s *Server, f *fields) {
	uptime := time.Since(s.started)
	f.text("redis_version", s.redisVersion())
	f.text("redraft_version", s.options.Version)
	f.text("redis_mode", "sentinel")
	f.number("arch_bits", strconv.IntSize)
	f.number("process_id", os.Getpid())
	f.text("run_id", s.options.RunID)
	f.number("tcp_port", s.options.Port)
	f.number("uptime_in_seconds", int(uptime/time.Second))
	f.number("uptime_in_days", int(uptime/(24*time.Hour)))
}

func clientsInfo(s *Server, f *fields) { f.number("connected_clients", s.Clients()) }

func statsInfo(s *Server, f *fields) {
	f.number("total_connections_received", int(s.accepted.Load()))
	f.number("total_commands_processed", int(s.executed.Load()))
}

func sentinelInfo(s *Server, f *fields) {
	st := s.state()
	masters := s.masters(st)
	f.number("sentinel_masters", len(masters))
	f.number("sentinel_tilt", 0)
	f.number("sentinel_tilt_since_seconds", -1)
	f.number("sentinel_running_scripts", 0)
	f.number("sentinel_scripts_queue_length", 0)
	f.number("sentinel_simulate_failure_flags", 0)
	status := map[leaderState]string{leaderKnown: "ok", leaderElecting: "sdown", leaderLost: "odown"}[st.leader]
	for i, m := range masters {
		f.text("master"+strconv.Itoa(i), fmt.Sprintf("name=%s,status=%s,address=%s:%d,slaves=%d,sentinels=%d",
			resp.InfoHost(m.name), status, resp.InfoHost(m.node.Host), m.port, len(st.replicas()), len(st.sentinels())+1))
	}
}
