package datadir

import (
	"encoding/json"
	"os"
	"path/filepath"
)

// LastAddr returns Identity.ClusterAddr of the data directory at path, without locking it. The result is empty if node.json cannot be read.
func LastAddr(path string) string {
	var id Identity
	raw, err := os.ReadFile(filepath.Join(path, identityFile))
	if err != nil || json.Unmarshal(raw, &id) != nil {
		return ""
	}
	return id.ClusterAddr
}
