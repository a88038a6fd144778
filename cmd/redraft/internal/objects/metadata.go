package objects

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
)

const (
	instanceService  = "the instance metadata service"
	containerService = "the container's credential endpoint"

	instanceEndpoint  = "http://169.254.169.254"
	containerEndpoint = "http://169.254.170.2"
)

// fromPlatform returns the keys of the container's role if there is one, and otherwise those of the instance's role. It may be called
// only if Config.InstanceMetadata is set.
func (f *keyFinder) fromPlatform(ctx context.Context) (keys, error) {
	ctx = context.WithValue(ctx, directKey{}, true)
	if path := f.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"); path != "" {
		return f.fromContainer(ctx, containerEndpoint+path)
	}
	if endpoint := f.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI"); endpoint != "" {
		return f.fromContainer(ctx, endpoint)
	}
	if strings.EqualFold(f.Getenv("AWS_EC2_METADATA_DISABLED"), "true") {
		return keys{}, errors.New("no credentials found, and AWS_EC2_METADATA_DISABLED forbids asking " + instanceService)
	}
	return f.fromInstance(ctx, cmp.Or(f.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"), instanceEndpoint))
}

func (f *keyFinder) fromContainer(ctx context.Context, endpoint string) (keys, error) {
	if !isContainerEndpoint(endpoint) {
		return keys{}, errors.New(containerService + " must use https, or have a loopback or link-local address")
	}
	token := f.Getenv("AWS_CONTAINER_AUTHORIZATION_TOKEN")
	if path := f.Getenv("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"); path != "" {
		var err error
		token, err = readToken(path)
		if err != nil {
			return keys{}, fmt.Errorf("the container's authorization token: %v", err)
		}
	}
	header := http.Header{}
	if token != "" {
		header.Set("Authorization", token)
	}
	return f.askForKeys(ctx, containerService, endpoint, header)
}

// isContainerEndpoint reports whether the container's token may be sent to a URL.
func isContainerEndpoint(endpoint string) bool {
	const podIdentityAgent = "fd00:ec2::23"
	u, err := url.Parse(endpoint)
	if err != nil {
		return false
	}
	ip, _ := netip.ParseAddr(u.Hostname())
	local := ip.IsLoopback() || ip.IsLinkLocalUnicast() || u.Hostname() == "localhost" || u.Hostname() == podIdentityAgent
	return u.Scheme == "https" || local
}

// fromInstance uses version 2 of the protocol, which starts by fetching a session token.
func (f *keyFinder) fromInstance(ctx context.Context, endpoint string) (keys, error) {
	endpoint = strings.TrimSuffix(endpoint, "/")
	lifetime := http.Header{"X-Aws-Ec2-Metadata-Token-Ttl-Seconds": {"60"}}
	token, err := f.ask(ctx, instanceService, http.MethodPut, endpoint+"/latest/api/token", lifetime)
	if err != nil {
		return keys{}, err
	}
	header := http.Header{"X-Aws-Ec2-Metadata-Token": {strings.TrimSpace(string(token))}}
	roles := endpoint + "/latest/meta-data/iam/security-credentials/"
	names, err := f.ask(ctx, instanceService, http.MethodGet, roles, header)
	if err != nil {
		return keys{}, fmt.Errorf("%w; check that the instance has a role", err)
	}
	role, _, _ := strings.Cut(strings.TrimSpace(string(names)), "\n")
	return f.askForKeys(ctx, instanceService, roles+url.PathEscape(role), header)
}

func (f *keyFinder) askForKeys(ctx context.Context, service, url string, header http.Header) (keys, error) {
	body, err := f.ask(ctx, service, http.MethodGet, url, header)
	if err != nil {
		return keys{}, err
	}
	var reply issued
	err = json.Unmarshal(body, &reply)
	return reply.keys(service, err)
}

// ask returns the body of a service's reply, or an error unless the status is 200.
func (f *keyFinder) ask(ctx context.Context, service, method, url string, header http.Header) ([]byte, error) {
	status, body, err := f.fetch(ctx, method, url, header, "")
	if err != nil {
		return nil, fmt.Errorf("no credentials found, and %s cannot be reached: %v", service, err)
	}
	if status != http.StatusOK {
		return nil, fmt.Errorf("no credentials found, and %s replies with status %d", service, status)
	}
	return body, nil
}
