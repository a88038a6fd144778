package objects

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// maxRoleChain limits how many profiles may refer to each other with source_profile.
const maxRoleChain = 5

// A profile holds the settings of one section of the shared AWS files.
type profile map[string]string

// hasCredentials reports whether the profile names a source of credentials, even an unsupported one.
func (p profile) hasCredentials() bool {
	for _, name := range []string{"aws_access_key_id", "aws_secret_access_key", "role_arn", "credential_process", "sso_role_name"} {
		if p[name] != "" {
			return true
		}
	}
	return false
}

// profiles are the profiles by name.
type profiles map[string]profile

// readProfiles reads the config file, and then the credentials file, which takes precedence.
func readProfiles(getenv func(string) string) (profiles, error) {
	all := profiles{}
	for _, file := range []struct{ variable, name string }{{"AWS_CONFIG_FILE", "config"}, {"AWS_SHARED_CREDENTIALS_FILE", "credentials"}} {
		path := getenv(file.variable)
		named := path != ""
		if !named && getenv("HOME") == "" {
			continue
		}
		if !named {
			path = filepath.Join(getenv("HOME"), ".aws", file.name)
		}
		content, err := os.ReadFile(path)
		hiddenHome := !named && errors.Is(err, fs.ErrPermission) // as for a service with ProtectHome
		absent := errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) || hiddenHome
		if err != nil && !absent {
			return nil, fmt.Errorf("reading the credentials: %v", err)
		}
		all.add(string(content))
	}
	return all, nil
}

// add adds the sections of a file. It skips the lines that it does not understand.
func (all profiles) add(content string) {
	var current profile
	for line := range strings.Lines(strings.TrimPrefix(content, "\ufeff")) {
		line = strings.TrimSpace(line)
		if heading, ok := strings.CutPrefix(line, "["); ok {
			heading, _, _ = strings.Cut(heading, "]")
			name := strings.TrimSpace(strings.TrimPrefix(strings.TrimSpace(heading), "profile "))
			if all[name] == nil {
				all[name] = profile{}
			}
			current = all[name]
			continue
		}
		if name, value, ok := strings.Cut(line, "="); ok && current != nil { // the name of a comment starts with # or ;
			current[strings.ToLower(strings.TrimSpace(name))] = strings.TrimSpace(value)
		}
	}
}

// fromProfile returns the keys of a profile. depth counts the profiles that have referred to it.
func (f *keyFinder) fromProfile(ctx context.Context, all profiles, name string, depth int) (keys, error) {
	p := all[name]
	switch {
	case p["role_arn"] == "":
		return p.staticKeys(name)
	case p["web_identity_token_file"] != "":
		return f.fromWebIdentity(ctx, p["web_identity_token_file"], p["role_arn"], p["role_session_name"])
	case p["source_profile"] == "":
		return keys{}, fmt.Errorf("the AWS profile %q has a role_arn, and needs a source_profile or a web_identity_token_file", name)
	case depth == maxRoleChain:
		return keys{}, fmt.Errorf("the source_profile of the AWS profile %q leads in a circle", name)
	}
	source, err := p.staticKeys(name)
	if p["source_profile"] != name {
		source, err = f.fromProfile(ctx, all, p["source_profile"], depth+1)
	}
	if err != nil {
		return keys{}, err
	}
	return f.assumeRole(ctx, source, p)
}

// staticKeys returns the keys that are written in the profile.
func (p profile) staticKeys(name string) (keys, error) {
	k := keys{id: p["aws_access_key_id"], secret: p["aws_secret_access_key"], token: p["aws_session_token"]}
	k.source = fmt.Sprintf("the AWS profile %q", name)
	switch {
	case k.id != "" && k.secret != "":
		return k, nil
	case p["credential_process"] != "" || p["sso_role_name"] != "":
		return keys{}, fmt.Errorf("%s uses SSO or credential_process, which are not supported: put its keys in the environment", k.source)
	}
	return keys{}, fmt.Errorf("incomplete credentials: %s needs both aws_access_key_id and aws_secret_access_key", k.source)
}
