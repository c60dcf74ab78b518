package objectstore

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/endpointcreds"
	"github.com/aws/smithy-go/encoding/httpbinding"
	"github.com/aws/smithy-go/logging"
)

// defaultRegion is what most other servers expect, and where AWS tells a client the region of a bucket.
const defaultRegion = "us-east-1"

// s3Settings combine the URL with the AWS environment variables and shared files. They are immutable.
type s3Settings struct {
	credentials     aws.CredentialsProvider
	transport       *http.Transport
	region          string
	endpoint        *url.URL // nil for AWS
	fips, dualStack bool
}

// loadSettings can use the network, so it waits for the first request.
func (s *s3) loadSettings(ctx context.Context) (*s3Settings, error) {
	if settings := s.settings.Load(); settings != nil {
		return settings, nil
	}
	// The SDK refreshes credentials without a deadline, and makes all callers wait for that.
	client := awshttp.NewBuildableClient().WithTimeout(s.stall)
	loaded, err := config.LoadDefaultConfig(ctx,
		config.WithDefaultRegion(cmp.Or(s.region, defaultRegion)),
		config.WithLogger(logging.Nop{}),
		config.WithHTTPClient(client),
		config.WithEndpointCredentialOptions(func(o *endpointcreds.Options) { o.HTTPClient = client }),
		config.WithCredentialsCacheOptions(func(o *aws.CredentialsCacheOptions) { o.ExpiryWindow = 5 * time.Minute }))
	if err != nil {
		return nil, fmt.Errorf("invalid AWS configuration: %v", err) // not fs.ErrNotExist, which is about an object
	}
	settings := &s3Settings{
		credentials: loaded.Credentials,
		transport:   newTransport(loaded),
		region:      cmp.Or(s.region, loaded.Region),
		endpoint:    s.endpoint,
	}
	endpoint := settings.readSources(ctx, loaded)
	if err = checkRegion(settings.region); err == nil && s.endpoint == nil && endpoint != "" {
		settings.endpoint, err = parseEndpoint(endpoint)
	}
	if err != nil {
		return nil, fmt.Errorf("invalid AWS configuration: %w", err)
	}
	s.settings.Store(settings)
	return settings, nil
}

// forget makes the next request read the files again, in case the credentials in them have been rotated.
func (s *s3) forget(settings *s3Settings) {
	if s.settings.CompareAndSwap(settings, nil) {
		settings.transport.CloseIdleConnections()
	}
}

// newTransport uses only HTTP/1, where a request that stalls closes its connection, so that the next one gets another.
func newTransport(loaded aws.Config) *http.Transport {
	transport := &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		TLSClientConfig:     &tls.Config{},
		TLSHandshakeTimeout: stallTimeout,
		DisableCompression:  true,
		MaxIdleConnsPerHost: 2 * parallelDeletes,
		IdleConnTimeout:     15 * time.Second,
	}
	if client, ok := loaded.HTTPClient.(*awshttp.BuildableClient); ok {
		transport.TLSClientConfig.RootCAs = client.GetTransport().TLSClientConfig.RootCAs // AWS_CA_BUNDLE
	}
	return transport
}

// readSources reads what the SDK leaves to the client of each service, with its precedence, and returns the endpoint.
func (t *s3Settings) readSources(ctx context.Context, loaded aws.Config) (endpoint string) {
	var (
		env     config.EnvConfig
		profile config.SharedConfig
	)
	for _, source := range loaded.ConfigSources {
		switch source := source.(type) {
		case config.EnvConfig:
			env = source
		case config.SharedConfig:
			profile = source
		}
	}
	t.fips = cmp.Or(env.UseFIPSEndpoint, profile.UseFIPSEndpoint) == aws.FIPSEndpointStateEnabled
	t.dualStack = cmp.Or(env.UseDualStackEndpoint, profile.UseDualStackEndpoint) == aws.DualStackEndpointStateEnabled
	if aws.ToBool(cmp.Or(env.IgnoreConfiguredEndpoints, profile.IgnoreConfiguredEndpoints)) {
		return ""
	}
	envS3, _, _ := env.GetServiceBaseEndpoint(ctx, "S3")
	profileS3, _, _ := profile.GetServiceBaseEndpoint(ctx, "S3")
	return cmp.Or(envS3, env.BaseEndpoint, profileS3, profile.BaseEndpoint)
}

// hostLabel matches the buckets that AWS's wildcard certificate covers.
var hostLabel = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{1,61}[a-z0-9]$`)

// url returns the address of an object, or of the bucket if key is empty. The bucket is in the host name only for AWS.
func (t *s3Settings) url(bucket, key string) *url.URL {
	u := url.URL{Scheme: "https", Host: t.awsHost()}
	if t.endpoint != nil {
		u = *t.endpoint
	}
	if t.endpoint == nil && hostLabel.MatchString(bucket) {
		u.Host, u.Path = bucket+"."+u.Host, "/"+key
	} else {
		u.Path = strings.TrimSuffix(strings.TrimSuffix(u.Path, "/")+"/"+bucket+"/"+key, "/")
	}
	u.RawPath = httpbinding.EscapePath(u.Path, false) // signatures need more escaping than net/url does
	return &u
}

func (t *s3Settings) awsHost() string {
	service, domain := "s3", "amazonaws.com"
	if t.fips {
		service += "-fips"
	}
	if t.dualStack {
		service += ".dualstack"
	}
	switch {
	case strings.HasPrefix(t.region, "cn-"):
		domain = "amazonaws.com.cn"
	case strings.HasPrefix(t.region, "eusc-"):
		domain = "amazonaws.eu"
	}
	return service + "." + t.region + "." + domain
}
