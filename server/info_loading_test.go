package server

import (
	"strconv"
	"testing"

	"github.com/redraftdb/redraft/snapshot/meter"
)

// wantInfo checks fields of INFO. An empty value means that the field must be missing.
func wantInfo(t testing.TB, got, want map[string]string) {
	t.Helper()
	for name, value := range want {
		if got[name] != value {
			t.Errorf("field %s is %q, want %q", name, got[name], value)
		}
	}
}

// TestInfoWhileLoading: INFO answers before the node has its data, and says how far the load is.
func TestInfoWhileLoading(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := startLoading(t)
		c := n.dial()
		wantInfo(t, c.info("persistence"), map[string]string{"loading": "1", "loading_total_bytes": "0", "loading_eta_seconds": "1"})
		m := meter.New(4e12, meter.Bytes)
		m.Set(1)
		m.SetMemory(77)
		defer n.srv.ShowLoad(m)()
		if eta, _ := strconv.Atoi(c.info("persistence")["loading_eta_seconds"]); eta < 1000 {
			t.Errorf("after one byte of 4 TB, loading_eta_seconds is %d", eta)
		}
		m.Set(1e12)
		wantInfo(t, c.info("persistence"), map[string]string{"loading": "1", "async_loading": "0", "loading_total_bytes": "4000000000000",
			"loading_loaded_bytes": "1000000000000", "loading_loaded_perc": "25.00", "loading_rdb_used_mem": "77"})
	})
}

// TestInfoWhileInstalling: a follower that is sent a snapshot shows the transfer, and then a load beside its old data.
func TestInfoWhileInstalling(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		_, f := follower(t)
		c := f.dial()
		m := meter.New(1000, meter.Bytes)
		m.Set(400)
		hideReceive, hideLoad := f.srv.ShowReceive(m), f.srv.ShowLoad(m)
		wantInfo(t, c.info("persistence replication"), map[string]string{"master_sync_in_progress": "1", "master_sync_total_bytes": "1000",
			"master_sync_read_bytes": "400", "master_sync_left_bytes": "600", "master_sync_perc": "40.00",
			"loading": "0", "async_loading": "1", "loading_loaded_perc": "40.00"})
		hideReceive()
		hideLoad()
		wantInfo(t, c.info("persistence replication"), map[string]string{"master_sync_in_progress": "0", "master_sync_total_bytes": "",
			"loading": "0", "async_loading": "0", "loading_loaded_perc": ""})
	})
}
