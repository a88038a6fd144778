package topology

import (
	"fmt"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/state"
)

// maxListedLinks is the number of links that the error of CheckLinks names.
const maxListedLinks = 100

// CheckLinks returns an error if keys of database 0 are linked across slots (module.Linked), so that the cluster cannot be sharded. The
// error lists the links. CheckLinks waits for the read lock.
func CheckLinks(m *machine.Machine) error {
	m.RLock()
	defer m.RUnlock()
	return checkLinks(m.State())
}

func checkLinks(st *state.State) error {
	if st.ClusterMap.IsSpread() {
		return nil
	}
	var listed []string
	for from, to := range st.Databases[0].LinksAcrossSlots() {
		if len(listed) == maxListedLinks {
			listed = append(listed, "and more")
			break
		}
		listed = append(listed, fmt.Sprintf("%+.200q -> %+.200q", from, to))
	}
	if len(listed) == 0 {
		return nil
	}
	return fmt.Errorf("the cluster cannot be sharded while rules link keys in different slots. Rename the keys so that they share a "+
		"hash tag, or delete the rules: %s", strings.Join(listed, ", "))
}
