package server

import (
	"errors"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/server/config"
)

// withBindCheck returns a function that calls update, unless bind has changed in a way that only a restart can apply. Only the client
// ports can move to new addresses at runtime. The first address cannot change, because the cluster port and the node's address in the
// cluster come from it.
func withBindCheck(c *config.Config, update func() error) func() error {
	initial := strings.Fields(c.Get("bind"))
	return func() error {
		current := strings.Fields(c.Get("bind"))
		switch {
		case slices.Equal(current, initial):
		case len(current) == 0 || len(initial) == 0 || current[0] != initial[0]:
			return errors.New("the first address changes only with a restart, because other nodes connect to it")
		case c.Int("http-port") != 0 || c.Int("sentinel-port") != 0:
			return errors.New("with http-port or sentinel-port, the addresses change only with a restart")
		}
		return update()
	}
}
