package subcommands

import (
	"errors"
	"strings"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/backup"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/encryption"
	"github.com/redraftdb/redraft/server/config"
)

// addAccessFlags defines the flags for object stores and encryption, which are named like the parameters of a node. The result is
// filled in when the flags are parsed. The caller validates it with its Check method.
func addAccessFlags(env *cli.Env, flags *pflag.FlagSet) *backup.Access {
	a := newAccess(env)
	flags.StringVar(&a.Endpoint, "backup-endpoint", "",
		"`URL` of the S3-compatible store, such as https://host:9000; defaults to AWS_ENDPOINT_URL, or else Amazon S3")
	flags.StringVar(&a.Region, "backup-region", "", "`name` of the bucket's region; defaults to AWS_REGION, or else the store is asked")
	flags.BoolVar(&a.InstanceMetadata, "backup-instance-metadata", false,
		"get the credentials for the bucket from the instance metadata service or the container platform, if there are no others")
	flags.Func("backup-recipients", "encrypt what is written for these age public `keys`; may be repeated", func(keys string) error {
		a.Recipients = strings.TrimSpace(a.Recipients + " " + keys)
		if strings.TrimSpace(keys) == "" {
			return errors.New("the key is empty; to write without encryption, leave out the flag")
		}
		return nil
	})
	flags.Func("backup-identity", "`path` of a file with the age private keys that decrypt what is read", func(path string) error {
		if a.IdentityFile != "" && encryption.CheckIdentityPath(path) == nil { // the error would quote a private key
			return errors.New("give it only once, and put all private keys into that file")
		}
		a.IdentityFile = path
		return nil
	})
	return a
}

// accessOf returns the settings for object stores and encryption in the configuration of a node.
func accessOf(env *cli.Env, c *config.Config) *backup.Access {
	a := newAccess(env)
	a.Endpoint = c.Get("backup-endpoint")
	a.Region = c.Get("backup-region")
	a.InstanceMetadata = c.Bool("backup-instance-metadata")
	a.Recipients = c.Get("backup-recipients")
	a.IdentityFile = c.Get("backup-identity")
	return a
}

// newAccess returns default settings, with the environment and the network of a subcommand.
func newAccess(env *cli.Env) *backup.Access {
	a := &backup.Access{Getenv: env.Getenv}
	if env.Network != nil {
		a.Dial = env.Network.DialContext
	}
	return a
}
