package objects

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// awsEndpoint is the default endpoint. The client replaces it with the endpoint of the bucket's region.
const awsEndpoint = "https://s3.amazonaws.com"

// Config says how to reach a store.
type Config struct {
	// Endpoint and Region take precedence over the query of the URL, which takes precedence over the AWS environment variables. Without
	// an endpoint, the store is Amazon S3. Without a region, the store is asked for it.
	Endpoint, Region string
	// InstanceMetadata allows requests for credentials to the instance metadata service and to the endpoints of container platforms.
	InstanceMetadata bool
	// Getenv reads all environment variables; nil means os.Getenv.
	Getenv func(string) string
	// Dial opens all connections, including those that fetch credentials; nil means TCP.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
}

// Check returns an error if the endpoint or the region is malformed.
func (c Config) Check() error {
	if c.Endpoint != "" {
		if _, err := parseEndpoint(c.Endpoint); err != nil {
			return err
		}
	}
	return checkRegion(c.Region)
}

// s3 is the Store behind an s3:// URL.
type s3 struct {
	bucket, prefix string // see location
	endpoint       string // for messages
	region         string // empty if the client asks the store

	client    *minio.Core
	transport *transport
	keys      *keyCache

	// What the store has shown about its conditional writes.
	rejectedCreate, rejectedReplace atomic.Pointer[time.Time]
	wantsBareETag                   atomic.Bool
}

// Connect returns the store at url. It validates the settings, but sends no request. It reads only the certificates of CAs.
func Connect(url string, c Config) (Store, error) {
	l, err := parseURL(url)
	if err != nil {
		return nil, err
	}
	if c.Getenv == nil {
		c.Getenv = os.Getenv
	}
	if c.Dial == nil {
		c.Dial = new(net.Dialer).DialContext
	}
	c.Endpoint = cmp.Or(c.Endpoint, l.endpoint, c.Getenv("AWS_ENDPOINT_URL_S3"), c.Getenv("AWS_ENDPOINT_URL"), awsEndpoint)
	c.Region = cmp.Or(c.Region, l.region, c.Getenv("AWS_REGION"), c.Getenv("AWS_DEFAULT_REGION"))
	endpoint, err := parseEndpoint(c.Endpoint)
	err = cmp.Or(err, checkRegion(c.Region))
	if err != nil {
		return nil, err
	}
	s := &s3{bucket: l.bucket, prefix: l.prefix, endpoint: endpoint.String(), region: c.Region}
	s.transport, err = newTransport(c)
	if err != nil {
		return nil, err
	}
	s.keys = newKeyCache(&keyFinder{Config: c, transport: s.transport})
	s.client, err = minio.NewCore(endpoint.Host, &minio.Options{
		Creds:      credentials.New(s.keys),
		Secure:     endpoint.Scheme == "https",
		Transport:  s.transport,
		Region:     c.Region,
		MaxRetries: 1, // a conditional write must know whether it was retried
	})
	if err != nil {
		return nil, fmt.Errorf("the endpoint cannot be used: %v", err)
	}
	return s, nil
}

func (s *s3) URL(name string) string {
	return strings.TrimSuffix(scheme+s.bucket+"/"+s.prefix+name, "/")
}

func (s *s3) Close() { s.transport.close() }
