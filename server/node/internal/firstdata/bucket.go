package firstdata

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/cmd/redraft/backup"
	"github.com/redraftdb/redraft/server/config"
)

// This file creates a cluster from the archive at backup-url.

// restoresFromBucket reports whether empty nodes should restore their cluster from backup-url.
func restoresFromBucket(c *config.Config) bool { return c.Get("backup-restore") != "no" }

// bucketSettings describes the settings that decide what is restored from the bucket. It is empty if nothing is.
func bucketSettings(c *config.Config) string {
	if !restoresFromBucket(c) {
		return ""
	}
	text := "backup-restore " + c.Get("backup-restore")
	for _, name := range []string{"backup-url", "backup-restore-time", "backup-restore-branch"} {
		if value := c.Get(name); value != "" {
			text += ", " + name + " " + value
		}
	}
	return text
}

// ChooseWithBucket is like Choose, but also follows backup-restore if this node creates a cluster on its own.
func (f *Loader) ChooseWithBucket(ctx context.Context, s cluster.Start) (*cluster.FirstData, error) {
	c := f.options.Config
	if s.Member && c.Get("backup-restore-time")+c.Get("backup-restore-branch") != "" {
		f.log.Warn("this node has a cluster, so nothing is restored now. Remove backup-restore-time and backup-restore-branch from its " +
			"configuration. Otherwise the next restore would go back to the same point")
	}
	if !s.Member {
		if err := backup.DiscardRestore(f.options.Disk, c.Get("dir")); err != nil {
			return nil, err
		}
	}
	data, err := f.Choose(s)
	switch {
	case err != nil || s.Member || s.Joins || !restoresFromBucket(c):
		return data, err
	case data != nil:
		return nil, fmt.Errorf("the cluster could be created from %s, or from backup-url: remove that file or --restore, or set "+
			"backup-restore to no", data.Origin.Name)
	}
	return f.fromBucket(ctx)
}

// fromBucket returns the data with which a cluster starts according to backup-restore, or nil for an empty cluster.
func (f *Loader) fromBucket(ctx context.Context) (*cluster.FirstData, error) {
	o, c := f.options, f.options.Config
	if !restoresFromBucket(c) {
		return nil, nil
	}
	at, _ := time.Parse(time.RFC3339, c.Get("backup-restore-time")) // the value has been validated; the result is zero if it is empty
	startup := &backup.Startup{
		Access: o.BackupAccess(), URL: c.Get("backup-url"), Choice: backup.BranchChoice{Branch: c.Get("backup-restore-branch"), Time: at},
		AllowEmpty: c.Get("backup-restore") == "if-present" && at.IsZero() && c.Get("backup-restore-branch") == "",
		DataDir:    c.Get("dir"), Disk: o.Disk, Nodes: int(c.Int("bootstrap-expect")),
		NewMachine: f.machine.NewSibling, Skip: o.SkipEntries, Log: f.log,
	}
	found, err := startup.Find(ctx)
	if err != nil || !found {
		return nil, bucketError(ctx, err)
	}
	load := func(ctx context.Context) error {
		return bucketError(ctx, startup.Load(ctx, func(path string) error {
			runtime.GC() // free the memory of the old state for the new one
			return f.load(ctx, path)
		}))
	}
	return &cluster.FirstData{Origin: cluster.Origin{Name: "the archive at backup-url"}, Load: load}, nil
}

// bucketError is like loadError, for a restore from the bucket.
func bucketError(ctx context.Context, err error) error {
	if err == nil || errors.Is(err, context.Cause(ctx)) {
		return err
	}
	return fmt.Errorf("no cluster was created, because it cannot be restored from backup-url: %v", err)
}
