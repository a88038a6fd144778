package node

import (
	"context"
	"io"
	"math/rand/v2"

	"github.com/redraftdb/redraft/cmd/redraft/backup"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server"
)

// awaitKeys returns when the cluster has all its keys. It has to wait only while a sharded cluster is being restored. The server must be
// ready.
func (in *instance) awaitKeys(ctx context.Context) error {
	controller := server.ControllerOf(in.server)
	send := func(ctx context.Context, rdb io.Reader, set slots.Set, target int) error {
		machine := in.machine.NewSibling(0)
		loader, err := machine.NewLoader(fsm.LoadOptions{Now: in.options.WallClock().UnixMilli(), Seed: rand.Uint64()})
		if err != nil {
			return err
		}
		if _, err := loader.ReadRDB(rdb); err != nil {
			return err
		}
		if _, err := loader.Finish(); err != nil {
			return err
		}
		return controller.Restore(ctx, machine, set, target)
	}
	refill := backup.Refill{DataDir: in.options.Config.Get("dir"), Map: in.machine.ClusterMap, Targets: controller.RestoreTargets,
		Send: send, Log: in.log}
	return refill.Run(ctx)
}
