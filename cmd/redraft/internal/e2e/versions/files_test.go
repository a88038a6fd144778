package versions

import (
	"slices"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestFilesOfReferences: what CONFIG REWRITE of a later server writes starts a node, with a user that has a rule for each command and
// category. The node knows all parameters of that server.
func TestFilesOfReferences(t *testing.T) {
	t.Parallel()
	for _, server := range []redistest.Reference{redistest.Redis86, redistest.Valkey91} {
		t.Run(string(server), func(t *testing.T) {
			harness.Loopback(t, func(t *harness.T) { testFilesOf(t, server) })
		})
	}
}

func testFilesOf(t *harness.T, server redistest.Reference) {
	file := t.WriteFile("server.conf", "masterauth pw\n")
	real := t.NewRedis()
	real.Bin = server.Program(t, "server")
	real.Args = slices.Insert(real.Args, 0, file)
	real.Start().Loaded()
	for _, category := range harness.SortedTexts(real.Must("ACL", "CAT")) {
		real.Must("ACL", "SETUSER", "u", "-@"+category)
	}
	for _, name := range harness.SortedTexts(real.Must("COMMAND", "LIST")) {
		real.Must("ACL", "SETUSER", "u", "+"+name)
	}
	real.Must("CONFIG", "REWRITE")

	p := t.NewNode("node")
	p.Args = slices.Insert(p.Args, 0, file)
	talk := p.Start().Ready().Talk()
	talk("ACL GETUSER u", "+asking")
	talk("CONFIG GET masterauth", "pw")
	for pair := range slices.Chunk(real.Must("CONFIG", "GET", "*").([]any), 2) {
		name := harness.AsText(pair[0])
		talk("CONFIG GET "+name, "["+name+" ")
	}
}
