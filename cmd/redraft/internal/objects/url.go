package objects

import (
	"errors"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/minio/minio-go/v7/pkg/s3utils"
)

const scheme = "s3://"

// maxPrefix is the length limit of S3 for the whole name of an object, in bytes.
const maxPrefix = 1024

// The errors in this file never quote their input, which may contain a secret by mistake.

var errUserInfo = errors.New("the URL must not contain credentials, a host or a port: write s3://bucket/prefix, " +
	"name the host in backup-endpoint, and set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")

// location is a parsed URL.
type location struct {
	bucket           string
	prefix           string // empty, or ends with a slash
	endpoint, region string // from the query
}

// IsURL reports whether s is meant as the URL of a store, even if it is not valid.
func IsURL(s string) bool { return len(s) >= len(scheme) && strings.EqualFold(s[:len(scheme)], scheme) }

// CheckURL returns an error unless url has the form s3://bucket/prefix?endpoint=…&region=…. The prefix and the query are optional. As
// in the AWS command line, the prefix is not percent-encoded. A URL that passes contains no credentials, and may be shown.
func CheckURL(url string) error {
	_, err := parseURL(url)
	return err
}

// SplitURL splits the valid URL of an object into a URL for Connect and the name of the object in that store. The name is empty if
// the URL names only a bucket, or ends with a slash.
func SplitURL(url string) (parent, name string) {
	path, query, hasQuery := strings.Cut(url, "?")
	parent, name, hasSlash := strings.CutLast(path, "/")
	if !hasSlash || len(parent) < len(scheme) {
		return url, ""
	}
	if hasQuery {
		parent += "?" + query
	}
	return parent, name
}

func parseURL(raw string) (location, error) {
	if !IsURL(raw) {
		return location{}, errors.New("the URL must have the form s3://bucket/prefix")
	}
	path, query, _ := strings.Cut(raw[len(scheme):], "?")
	bucket, prefix, _ := strings.Cut(path, "/")
	if strings.ContainsAny(bucket, ":@") {
		return location{}, errUserInfo
	}
	if s3utils.CheckValidBucketName(bucket) != nil {
		return location{}, errors.New("the URL needs a valid bucket name after s3://, with 3 to 63 letters, digits, dots and hyphens")
	}
	l := location{bucket: bucket}
	if prefix != "" {
		prefix = strings.TrimSuffix(prefix, "/")
		if err := checkPrefix(prefix); err != nil {
			return location{}, err
		}
		l.prefix = prefix + "/"
	}
	err := l.parseQuery(query)
	return l, err
}

// checkPrefix rejects the names that stores and proxies treat in different ways.
func checkPrefix(prefix string) error {
	isRelative := func(segment string) bool { return segment == "" || segment == "." || segment == ".." }
	switch {
	case len(prefix) > maxPrefix:
		return errors.New("the path in the URL is longer than 1024 bytes")
	case !utf8.ValidString(prefix) || strings.ContainsFunc(prefix, unicode.IsControl):
		return errors.New("the path in the URL has a control character, or is not valid UTF-8")
	case slices.ContainsFunc(strings.Split(prefix, "/"), isRelative):
		return errors.New("the path in the URL must not contain //, /./ or /../")
	}
	return nil
}

func (l *location) parseQuery(query string) error {
	errQuery := errors.New("the query of the URL may only set endpoint and region, once each")
	values, err := url.ParseQuery(query)
	if err != nil {
		return errQuery
	}
	for name, given := range values {
		known := name == "endpoint" || name == "region"
		if !known || len(given) > 1 {
			return errQuery
		}
	}
	l.endpoint = values.Get("endpoint")
	l.region = values.Get("region")
	return Config{Endpoint: l.endpoint, Region: l.region}.Check()
}

// parseEndpoint parses http://host:port or https://host:port. The port is optional, and the default scheme is https.
func parseEndpoint(endpoint string) (*url.URL, error) {
	if strings.Contains(endpoint, "@") {
		return nil, errors.New("the endpoint must not contain credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
	if !strings.Contains(endpoint, "://") {
		endpoint = "https://" + endpoint
	}
	u, err := url.Parse(endpoint)
	if err != nil || !isServer(u) {
		return nil, errors.New("the endpoint must have the form https://host or http://host:port")
	}
	if strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "" {
		return nil, errors.New("the endpoint must not have a path or a query: the bucket and the prefix belong in the s3:// URL")
	}
	return &url.URL{Scheme: u.Scheme, Host: u.Host}, nil
}

// isServer reports whether u has the scheme, the host and the port of an HTTP server.
func isServer(u *url.URL) bool {
	port, err := strconv.ParseUint(u.Port(), 10, 16)
	validPort := u.Port() == "" || (err == nil && port > 0)
	validHost := s3utils.IsValidIP(u.Hostname()) || s3utils.IsValidDomain(u.Hostname())
	return (u.Scheme == "http" || u.Scheme == "https") && validHost && validPort
}

func checkRegion(region string) error {
	const allowed = "abcdefghijklmnopqrstuvwxyz0123456789-_."
	if strings.Trim(strings.ToLower(region), allowed) != "" {
		return errors.New("the region must be a name such as eu-central-1")
	}
	return nil
}
