package info

import (
	"fmt"
	"strings"

	"github.com/redraftdb/redraft/server/resp"
)

// This file contains the fields that Redis 8.6 or Valkey 9.1 have, and Redis 7.0 lacks. See section.later.

// hasLater reports whether redis-version selects a version that has these fields.
func (v *view) hasLater() bool { return v.reporter.Node.Machine.Dialect().Server.LaterInfo }

// zoneLines shows availability-zone if it is set, with any redis-version.
func zoneLines(v *view, line func(name, value string)) {
	if zone := v.reporter.Node.Config.Get("availability-zone"); zone != "" {
		line("availability_zone", resp.InfoScalar(zone))
	}
}

func listenerLines(v *view, line func(name, value string)) {
	c, hosts := v.reporter.Node.Config, ""
	for host := range strings.FieldsSeq(c.Get("bind")) {
		hosts += ",bind=" + resp.InfoHost(host)
	}
	if port := c.Int("port"); port != 0 {
		line("listener0", fmt.Sprintf("name=tcp%s,port=%d", hosts, port))
	}
	if path := c.Get("unixsocket"); path != "" {
		line("listener1", "name=unix,bind="+resp.InfoText(path))
	}
	if port := c.Int("tls-port"); port != 0 {
		line("listener2", fmt.Sprintf("name=tls%s,port=%d", hosts, port))
	}
}

func laterClientLines(v *view, line func(name, value string)) {
	subscribers, watchers := v.reporter.Sessions.CountListening()
	line("pubsub_clients", decimalOf(subscribers))
	line("watching_clients", decimalOf(watchers))

	var watched, blocking, blockingOnNoKey int
	for _, g := range v.reporter.Groups.HostedGroups() {
		w, a, n := g.Machine.AwaitedKeys(v.reporter.Node.ID)
		watched += w
		blocking += a
		blockingOnNoKey += n
	}
	line("total_watched_keys", decimalOf(watched))
	line("total_blocking_keys", decimalOf(blocking))
	line("total_blocking_keys_on_nokey", decimalOf(blockingOnNoKey))

	reason := "none"
	actions, remains := v.reporter.Sessions.Paused()
	if remains > 0 {
		reason = "client_pause"
	}
	line("paused_reason", reason)
	line("paused_actions", actions)
	line("paused_timeout_milliseconds", decimalOf(remains.Milliseconds()))
}

func laterMemoryLines(v *view, line func(name, value string)) {
	line("used_memory_peak_time", decimalOf(v.reporter.Node.Stats.Peak.Time.Load()))
}

func laterPersistenceLines(v *view, line func(name, value string)) {
	line("rdb_saves_consecutive_failures", decimalOf(v.storage.SnapshotFailures))
}

func laterStatsLines(v *view, line func(name, value string)) {
	refusals := &v.reporter.Node.Stats.Refusals
	line("evicted_scripts", decimalOf(v.since.EvictedScripts))
	line("client_query_buffer_limit_disconnections", decimalOf(refusals.QueryBuffer.Load()))
	line("client_output_buffer_limit_disconnections", decimalOf(refusals.OutputBuffer.Load()))
	line("acl_access_denied_auth", decimalOf(refusals.Auth.Load()))
	line("acl_access_denied_cmd", decimalOf(refusals.Command.Load()))
	line("acl_access_denied_key", decimalOf(refusals.Key.Load()))
	line("acl_access_denied_channel", decimalOf(refusals.Channel.Load()))
	line("acl_access_denied_db", decimalOf(refusals.Database.Load()))
}

// laterCPULines shows all CPU time as active, because no thread polls for work.
func laterCPULines(v *view, line func(name, value string)) {
	line("used_active_time_main_thread", fmt.Sprintf("%.6f", float64(v.usage.Utime.Nano()+v.usage.Stime.Nano())/1e9))
}

func hasHotkeys(v *view) bool {
	return v.hasLater() || v.reporter.Node.Stats.Costs.HotKeys.Report() != nil
}

func hotkeysLines(v *view, line func(name, value string)) {
	if r := v.reporter.Node.Stats.Costs.HotKeys.Report(); r != nil {
		line("hotkeys-tracking-active", yesNo(r.Active))
		line("hotkeys-cmd-cpu-time", decimalOf(r.Overhead.Milliseconds()))
	}
}
