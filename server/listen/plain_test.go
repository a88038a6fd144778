package listen

import (
	"slices"
	"testing"

	"github.com/redraftdb/redraft/server/config"
)

// TestPlainEndpoint: plain-port must not take clients without TLS unless port does.
func TestPlainEndpoint(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		port, tlsPort string
		open, tls     bool
	}{{"1", "0", true, false}, {"1", "2", true, false}, {"0", "2", true, true}, {"0", "0", false, false}} {
		cfg := config.New()
		for name, value := range map[string]string{"port": c.port, "tls-port": c.tlsPort, "plain-port": "3"} {
			if err := cfg.Set(name, value); err != nil {
				t.Fatal(err)
			}
		}
		list := Endpoints(cfg)
		i := slices.IndexFunc(list, func(e Endpoint) bool { return e.Plain })
		if i >= 0 != c.open || c.open && (list[i].TLS != c.tls || list[i].Address != "127.0.0.1:3") {
			t.Errorf("port %s and tls-port %s: %v", c.port, c.tlsPort, list)
		}
	}
}
