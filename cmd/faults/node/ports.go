package node

import "github.com/redraftdb/redraft/fsm/redistest"

// FreePorts returns free TCP ports. Until this process ends, no other test gets them, and no outgoing connection.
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
