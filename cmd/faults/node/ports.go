package node

import "github.com/redraftdb/redraft/fsm/redistest"

// FreePorts returns free TCP ports. Until this process exits, neither another test nor an outgoing connection can get them.
func FreePorts(count int) ([]int, error) {
	first, _, err := redistest.ClaimPorts(count)
	if err != nil {
		return nil, err
	}
	ports := make([]int, count)
	for i := range ports {
		ports[i] = first + i
	}
	return ports, nil
}
