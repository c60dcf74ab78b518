package objectstore

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
)

const endpointHint = "check the endpoint"

var errNotS3 = errors.New("the response is not from an S3 API: " + endpointHint)

// temporary marks an error after which the same request may succeed.
type temporary struct{ error }

func (t temporary) Unwrap() error { return t.error }

func isTemporary(err error) bool {
	if failure, ok := errors.AsType[*s3Error](err); ok && failure.isTemporary() {
		return true
	}
	return errors.As(err, new(temporary))
}

// connectionError explains a request that got no complete response. A stall is not temporary: it has taken long enough.
func connectionError(host string, err error) error {
	switch {
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return fmt.Errorf("%s: %w: for a private CA, set AWS_CA_BUNDLE to its certificate file", host, err)
	case errors.As(err, new(*tls.CertificateVerificationError)), errors.As(err, new(tls.RecordHeaderError)):
		return fmt.Errorf("%s: %w: %s", host, err, endpointHint)
	case errors.Is(err, errStalled):
		return fmt.Errorf("%s: %w: check the server and the network", host, err)
	}
	return temporary{fmt.Errorf("%s: %v: check the endpoint, the server and the network", host, err)} // not io.EOF
}

// An s3Error is an error response. It leaves out the other fields, which can repeat the session token.
type s3Error struct {
	XMLName xml.Name `xml:"Error"`
	Code    string
	Message string
	Region  string // of the bucket, if the server tells

	status     int
	permission string // that the request needs
}

func readError(response *http.Response) error {
	body, err := io.ReadAll(io.LimitReader(response.Body, maxXML))
	if err != nil {
		return connectionError(response.Request.URL.Host, err)
	}
	return parseError(response, body)
}

func parseError(response *http.Response, body []byte) *s3Error {
	failure := &s3Error{status: response.StatusCode}
	_ = xml.Unmarshal(body, failure) // proxies answer with HTML
	failure.Region = cmp.Or(response.Header.Get("X-Amz-Bucket-Region"), failure.Region)
	return failure
}

func (e *s3Error) Is(target error) bool { return target == fs.ErrNotExist && e.Code == "NoSuchKey" }

func (e *s3Error) isTemporary() bool {
	switch e.Code {
	case "InternalError", "SlowDown", "RequestTimeout", "ExpiredToken":
		return true
	}
	return e.status == http.StatusTooManyRequests || e.status >= 500 && e.status != http.StatusNotImplemented
}

func (e *s3Error) isWrongRegion(signed string) bool {
	return (e.status/100 == 3 || e.status == http.StatusBadRequest) && e.Region != signed && checkRegion(e.Region) == nil
}

func (e *s3Error) rejectsCredentials() bool {
	switch e.Code {
	case "InvalidAccessKeyId", "SignatureDoesNotMatch", "ExpiredToken", "InvalidToken":
		return true
	}
	return false
}

func (e *s3Error) Error() string {
	text := fmt.Sprintf("%.64s %.500q", e.Code, e.Message)
	if e.Code == "" {
		text = fmt.Sprintf("HTTP %d %s", e.status, http.StatusText(e.status))
	}
	switch {
	case e.Code == "NoSuchKey":
		return "no such object"
	case e.Code == "NoSuchBucket":
		return "no such bucket: create it, or check its name and the endpoint"
	case e.Code == "AccessDenied" && e.permission == actionPut.permission:
		return text + ": allow " + e.permission + " for these credentials; if the bucket policy requires encryption, add sse to the URL"
	case e.Code == "AccessDenied":
		return text + ": allow " + e.permission + " for these credentials"
	case e.Code == "RequestTimeTooSkewed":
		return text + ": correct the clock of this machine"
	case e.rejectsCredentials():
		return text + ": check the AWS credentials"
	case e.Code == "AuthorizationHeaderMalformed", e.status/100 == 3:
		return text + ": check the region and the endpoint"
	case e.Code == "" && !e.isTemporary():
		return text + ": " + endpointHint
	}
	return text
}
