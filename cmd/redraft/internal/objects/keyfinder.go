package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

const (
	// lookupTimeout limits all requests of one search for credentials together.
	lookupTimeout = 10 * time.Second
	// maxKeyReply limits the reply of a service that issues credentials, in bytes.
	maxKeyReply = 1 << 20
)

var errNoCredentials = errors.New("no credentials found: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, put them in ~/.aws/credentials, " +
	"or set AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN. To use the role of an instance or a container, set backup-instance-metadata to yes")

// keyFinder looks for credentials in the places where the AWS tools do. The providers of the S3 client are unsuitable: they read the
// environment of the process, and fall back to the instance metadata service without being asked.
type keyFinder struct {
	Config
	transport *transport
}

// find returns the keys from the first source that is configured. If that source fails, it does not try the next one, which might
// belong to another account.
func (f *keyFinder) find(ctx context.Context) (keys, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	id := strings.TrimSpace(f.Getenv("AWS_ACCESS_KEY_ID"))
	secret := strings.TrimSpace(f.Getenv("AWS_SECRET_ACCESS_KEY"))
	switch {
	case id != "" && secret != "":
		return keys{id: id, secret: secret, token: strings.TrimSpace(f.Getenv("AWS_SESSION_TOKEN")), source: "the environment"}, nil
	case id != "" || secret != "":
		return keys{}, errors.New("incomplete credentials: set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
	if tokenFile := f.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE"); tokenFile != "" {
		return f.fromWebIdentity(ctx, tokenFile, f.Getenv("AWS_ROLE_ARN"), f.Getenv("AWS_ROLE_SESSION_NAME"))
	}
	all, err := readProfiles(f.Getenv)
	if err != nil {
		return keys{}, err
	}
	chosen := f.Getenv("AWS_PROFILE")
	name := cmp.Or(chosen, "default")
	switch {
	case chosen != "" && all[name] == nil:
		return keys{}, fmt.Errorf("AWS_PROFILE names the profile %q, which the AWS credentials and config files do not have", name)
	case all[name].hasCredentials():
		return f.fromProfile(ctx, all, name, 0)
	case f.InstanceMetadata:
		return f.fromPlatform(ctx)
	}
	return keys{}, errNoCredentials
}

// fetch sends a request to a service that issues credentials, and returns the status and the body of the reply.
func (f *keyFinder) fetch(ctx context.Context, method, url string, header http.Header, body string) (status int, reply []byte, err error) {
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return 0, nil, errors.New("its address is not a valid URL")
	}
	request.Header = header
	response, err := f.transport.client().Do(request)
	if err != nil {
		return 0, nil, withoutURL(err)
	}
	defer func() { _ = response.Body.Close() }()
	reply, err = io.ReadAll(io.LimitReader(response.Body, maxKeyReply))
	return response.StatusCode, reply, err
}

// issued are temporary keys as the services of AWS send them, in XML or JSON.
type issued struct {
	AccessKeyID     string `xml:"AccessKeyId" json:"AccessKeyId"`
	SecretAccessKey string
	Token           string `xml:"SessionToken"`
	Expiration      time.Time
}

// keys returns the keys, unless the reply had none or could not be decoded. It does not quote decodeErr, which may contain them.
func (i issued) keys(source string, decodeErr error) (keys, error) {
	if decodeErr != nil || i.AccessKeyID == "" || i.SecretAccessKey == "" {
		return keys{}, fmt.Errorf("the reply of %s has no credentials", source)
	}
	return keys{id: i.AccessKeyID, secret: i.SecretAccessKey, token: i.Token, expires: i.Expiration, source: source}, nil
}
