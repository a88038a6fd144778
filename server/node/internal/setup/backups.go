package setup

import (
	"errors"
	"fmt"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/backup"
)

// BackupAccess returns the node's settings for object stores and for the encryption of backups.
func (o *Options) BackupAccess() *backup.Access {
	c := o.Config
	a := &backup.Access{
		Endpoint:         c.Get("backup-endpoint"),
		Region:           c.Get("backup-region"),
		InstanceMetadata: c.Bool("backup-instance-metadata"),
		Recipients:       c.Get("backup-recipients"),
		IdentityFile:     c.Get("backup-identity"),
		Getenv:           o.Getenv,
	}
	if o.Network != nil {
		a.Dial = o.Network.DialContext
	}
	return a
}

// checkBackupAccess returns an error if a setting for object stores or encryption is malformed.
func (o *Options) checkBackupAccess() error {
	a := o.BackupAccess()
	if err := a.Check(""); err != nil {
		return err
	}
	if err := a.Check(o.Config.Get("backup-url")); err != nil {
		return fmt.Errorf("backup-url: %w", err)
	}
	c := o.Config
	restores := c.Get("backup-restore") != "no"
	switch {
	case restores && c.Get("backup-url") == "":
		return errors.New("backup-restore needs backup-url")
	case !restores && c.Get("backup-restore-time")+c.Get("backup-restore-branch") != "":
		return errors.New("backup-restore-time and backup-restore-branch need backup-restore yes")
	}
	if !IsURL(o.Restore) {
		return nil
	}
	if err := a.Check(o.Restore); err != nil {
		return fmt.Errorf("--restore: %w", err)
	}
	return nil
}

// IsURL reports whether the value of --restore is meant as a URL, even if it is not a valid one.
func IsURL(restore string) bool { return strings.Contains(restore, "://") }
