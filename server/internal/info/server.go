package info

import (
	"cmp"
	"os"
	"runtime"
	"strconv"

	"golang.org/x/sys/unix"
)

func serverFields() []field {
	return []field{
		{"redis_version", func(v *view) string { return v.reporter.Node.Machine.Dialect().Release }},
		{"redraft_version", func(v *view) string { return v.reporter.Version }},
		{"redis_git_sha1", func(*view) string { return "00000000" }},
		{"redis_git_dirty", func(*view) string { return "0" }},
		{"redis_build_id", func(*view) string { return "0" }},
		{"redis_mode", func(v *view) string { return v.caller.Mode() }},
		{"os", func(*view) string { return kernel() }},
		{"arch_bits", func(*view) string { return strconv.Itoa(strconv.IntSize) }},
		{"monotonic_clock", func(*view) string { return "POSIX clock_gettime" }},
		{"multiplexing_api", func(*view) string { return "go" }},
		{"atomicvar_api", func(*view) string { return "sync/atomic" }},
		{"gcc_version", func(*view) string { return "0.0.0" }}, // as in a Redis built with another compiler
		{"go_version", func(*view) string { return runtime.Version() }},
		{"process_id", func(*view) string { return decimalOf(os.Getpid()) }},
		{"process_supervised", func(v *view) string { return cmp.Or(v.reporter.Supervisor, "no") }},
		{"run_id", func(v *view) string { return v.reporter.RunID }},
		{"tcp_port", func(v *view) string { return decimalOf(v.port()) }},
		{"server_time_usec", func(v *view) string { return decimalOf(v.now.UnixMicro()) }},
		{"uptime_in_seconds", func(v *view) string { return decimalOf(int64(v.now.Sub(v.reporter.Node.Stats.Started).Seconds())) }},
		{"uptime_in_days", func(v *view) string { return decimalOf(int64(v.now.Sub(v.reporter.Node.Stats.Started).Hours() / 24)) }},
		{"hz", func(*view) string { return "10" }},
		{"configured_hz", func(*view) string { return "10" }},
		{"lru_clock", func(v *view) string { return decimalOf(v.now.Unix() & (1<<24 - 1)) }},
		{"executable", func(*view) string { path, _ := os.Executable(); return path }},
		{"config_file", func(v *view) string { return v.reporter.ConfigFile }},
		{"io_threads_active", func(*view) string { return "0" }},
	}
}

// kernel returns the name, release and architecture of the operating system.
func kernel() string {
	var name unix.Utsname
	_ = unix.Uname(&name) // it fails only for a bad pointer
	return unix.ByteSliceToString(name.Sysname[:]) + " " + unix.ByteSliceToString(name.Release[:]) + " " + runtime.GOARCH
}

func clientFields() []field {
	return []field{
		{"connected_clients", func(v *view) string {
			return decimalOf(max(0, v.reporter.Sessions.Len()-len(v.replication.feed.Replicas)))
		}},
		{"cluster_connections", func(v *view) string { return decimalOf(len(v.caller.ClusterLinks())) }},
		{"maxclients", func(v *view) string { return v.reporter.Node.Config.Get("maxclients") }},
		{"client_recent_max_input_buffer", func(v *view) string { return decimalOf(v.buffers.Query) }},
		{"client_recent_max_output_buffer", func(v *view) string { return decimalOf(v.buffers.Reply) }},
		{"blocked_clients", func(v *view) string { return decimalOf(v.reporter.Sessions.Blocked()) }},
		{"tracking_clients", func(v *view) string { return decimalOf(v.tracking.Clients) }},
		{"clients_in_timeout_table", func(v *view) string {
			n := v.reporter.Sessions.Deadlines()
			for _, g := range v.reporter.Groups.HostedGroups() {
				n += g.Machine.Deadlines(v.reporter.Node.ID)
			}
			return decimalOf(n)
		}},
	}
}

func cpuFields() []field {
	return []field{
		{"used_cpu_sys", func(v *view) string { return seconds(v.usage.Stime) }},
		{"used_cpu_user", func(v *view) string { return seconds(v.usage.Utime) }},
		{"used_cpu_sys_children", func(*view) string { return "0.000000" }},
		{"used_cpu_user_children", func(*view) string { return "0.000000" }},
		// In Redis the main thread is the one that executes commands. Here every thread does.
		{"used_cpu_sys_main_thread", func(v *view) string { return seconds(v.usage.Stime) }},
		{"used_cpu_user_main_thread", func(v *view) string { return seconds(v.usage.Utime) }},
	}
}

// port returns the TCP port for clients, or plain-port for a client that is connected to that port.
func (v *view) port() int {
	if port := v.reporter.Node.Config.Int("plain-port"); port != 0 && v.caller.AtPlainPort() {
		return int(port)
	}
	return v.reporter.Port()
}
