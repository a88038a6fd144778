//go:build !darwin && (!linux || portable)

package fileutil

import "errors"

func (f systemFile) SyncData() error { return f.Sync() }

func (f systemFile) Allocate(size int64) error { return f.Truncate(size) }

func (f systemFile) startWriting(int64, int64, int64) error { return errors.ErrUnsupported }
