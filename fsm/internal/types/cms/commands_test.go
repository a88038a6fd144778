package cms_test

import (
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

func TestReplication(t *testing.T) {
	machinetest.NewReplicationLog(t).ExpectStream(`
		CMS.INITBYPROB s 0.01 0.01 → SELECT 0; CMS.INITBYDIM s 200 7
		CMS.INCRBY s a 1 → cms.incrby s a 1
		CMS.MERGE s 1 s WEIGHTS 2 → cms.merge s 1 s WEIGHTS 2`)
}

func TestMigrationSurvivesOverflow(t *testing.T) {
	l := machinetest.NewStreaming(t)
	l.Answer(l.Step("CMS.INITBYDIM s 10 2", "CMS.INCRBY s a 4294967296", "CMS.INCRBY s a 1"), ":1")
	l.Says(":4294967297", "CMS.INFO s")
}
