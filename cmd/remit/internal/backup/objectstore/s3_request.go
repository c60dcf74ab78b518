package objectstore

import (
	"cmp"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/url"
	"sync"
	"time"

	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

const (
	maxAttempts = 3
	// patientAttempts more, with pauses of up to maxPause, outlast a minute of throttling.
	patientAttempts = 7
	maxPause        = 10 * time.Second
	// maxXML is several times the size of a listing of 1,000 keys of the greatest length.
	maxXML = 8 << 20
)

// An action is what a request does, as messages and IAM policies call it.
type action struct{ verb, permission string }

var (
	actionGet    = action{"read", "s3:GetObject"}
	actionPut    = action{"write", "s3:PutObject"}
	actionList   = action{"list", "s3:ListBucket"}
	actionDelete = action{"delete", "s3:DeleteObject"}
	actionAbort  = action{"abort", "s3:AbortMultipartUpload"}
)

type s3Request struct {
	action action
	method string
	key    string // for actionList, the directory
	query  url.Values
	header http.Header
	body   []byte
	stall  time.Duration // if not the store's
}

// do sends a request, passes a successful response to read, unless that is nil, and closes its body. It retries temporary failures.
func (s *s3) do(ctx context.Context, request s3Request, read func(*http.Response) error) error {
	err := s.attempt(ctx, request, read)
	for attempt, pause := 1, s.backoff; attempt < s.attempts() && isTemporary(err); attempt, pause = attempt+1, min(4*pause, maxPause) {
		select {
		case <-ctx.Done():
			err = ctx.Err()
		case <-time.After(pause):
			err = s.attempt(ctx, request, read)
		}
	}
	if err == nil {
		return nil
	}
	return &fs.PathError{Op: request.action.verb, Path: s.name(request.key), Err: cmp.Or(ctx.Err(), err)}
}

// attempts is low for a server that has never answered, so that a wrong endpoint fails soon.
func (s *s3) attempts() int {
	if s.hasAnswered.Load() {
		return maxAttempts + s.patience
	}
	return maxAttempts
}

func (s *s3) attempt(ctx context.Context, request s3Request, read func(*http.Response) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	settings, err := s.loadSettings(ctx)
	if err != nil {
		return err
	}
	response, err := s.send(ctx, settings, request)
	if err != nil {
		return err
	}
	s.hasAnswered.Store(true)
	defer func() { response.Body.Close() }() // read may take the body
	if response.StatusCode/100 != 2 {
		err = readError(response)
	} else if read != nil {
		err = read(response)
	}
	if failure, ok := errors.AsType[*s3Error](err); ok {
		failure.permission = request.action.permission
		if failure.isWrongRegion(settings.region) {
			// The region of the environment is that of the node. A bucket for backups is often in another.
			moved := *settings
			moved.region = failure.Region
			s.settings.CompareAndSwap(settings, &moved)
			return temporary{err}
		}
		if failure.rejectsCredentials() {
			s.forget(settings)
		}
	}
	return err
}

// send signs and sends a request once. It follows no redirect.
func (s *s3) send(ctx context.Context, settings *s3Settings, request s3Request) (*http.Response, error) {
	signed, err := s.sign(ctx, settings, request)
	if err != nil {
		return nil, err
	}
	watch := newStallWatch(ctx, cmp.Or(request.stall, s.stall))
	defer watch.pause()
	body := &requestBody{unread: request.body, watch: watch}
	if len(request.body) > 0 {
		signed.Body = body
	}
	response, err := settings.transport.RoundTrip(signed.WithContext(watch.ctx))
	if err != nil {
		defer watch.end()
		defer body.Close()
		return nil, connectionError(signed.URL.Host, cmp.Or(context.Cause(watch.ctx), err))
	}
	response.Body = &responseBody{response.Body, body, watch}
	return response, nil
}

func (s *s3) sign(ctx context.Context, settings *s3Settings, request s3Request) (*http.Request, error) {
	limited, cancel := context.WithTimeout(ctx, s.stall)
	defer cancel()
	credentials, err := settings.credentials.Retrieve(limited)
	if err == nil && !credentials.HasKeys() {
		err = errors.New("the access key or the secret key is empty")
	}
	if err != nil {
		if ctx.Err() == nil {
			s.forget(settings)
		}
		return nil, fmt.Errorf("no AWS credentials: %s (%v)", credentialsHint, err) // not fs.ErrNotExist, which is about an object
	}

	key := s.prefix + request.key
	if request.action == actionList {
		key = ""
	}
	u := settings.url(s.bucket, key)
	u.RawQuery = request.query.Encode()
	signed := &http.Request{Method: request.method, URL: u, Header: http.Header{}, ContentLength: int64(len(request.body))}
	maps.Copy(signed.Header, request.header)
	sum := sha256.Sum256(request.body)
	hash := hex.EncodeToString(sum[:])
	signed.Header.Set("X-Amz-Content-Sha256", hash)
	if request.method == http.MethodPut {
		sum := md5.Sum(request.body) // buckets with Object Lock require it
		signed.Header.Set("Content-MD5", base64.StdEncoding.EncodeToString(sum[:]))
	}
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	return signed, signer.SignHTTP(ctx, credentials, signed, hash, "s3", settings.region, time.Now())
}

// decodeXML reads a successful response. That can still hold an error, if the server has sent the status before it finished.
func decodeXML(response *http.Response, result any) error {
	body, err := io.ReadAll(io.LimitReader(response.Body, maxXML))
	if err != nil {
		return connectionError(response.Request.URL.Host, err)
	}
	if xml.Unmarshal(body, result) == nil {
		return nil
	}
	if failure := parseError(response, body); failure.Code != "" {
		return failure
	}
	return errNotS3
}

// A stallWatch cancels a request that makes no progress.
type stallWatch struct {
	ctx     context.Context
	cancel  context.CancelCauseFunc
	timer   *time.Timer
	timeout time.Duration
}

func newStallWatch(ctx context.Context, timeout time.Duration) *stallWatch {
	ctx, cancel := context.WithCancelCause(ctx)
	return &stallWatch{ctx, cancel, time.AfterFunc(timeout, func() { cancel(stalled(timeout)) }), timeout}
}

func (w *stallWatch) restart() { w.timer.Reset(w.timeout) }
func (w *stallWatch) pause()   { w.timer.Stop() }
func (w *stallWatch) end()     { w.pause(); w.cancel(nil) }

// A requestBody reports progress. The transport can read it after it has returned a response, so closing it releases the bytes.
type requestBody struct {
	mu     sync.Mutex
	unread []byte
	closed bool
	watch  *stallWatch
}

func (b *requestBody) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.unread) == 0 {
		return 0, io.EOF
	}
	if b.closed {
		return 0, fs.ErrClosed
	}
	b.watch.restart()
	n := copy(p, b.unread)
	b.unread = b.unread[n:]
	return n, nil
}

func (b *requestBody) Close() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
	return nil
}

// A responseBody is watched only during reads, so that a slow reader does not count as a stall.
type responseBody struct {
	body    io.ReadCloser
	request *requestBody
	watch   *stallWatch
}

func (b *responseBody) Read(p []byte) (int, error) {
	if err := context.Cause(b.watch.ctx); err != nil {
		return 0, err
	}
	b.watch.restart()
	defer b.watch.pause()
	n, err := b.body.Read(p)
	if err != nil && err != io.EOF {
		err = cmp.Or(context.Cause(b.watch.ctx), err)
	}
	return n, err
}

func (b *responseBody) Close() error {
	defer b.watch.end()
	defer b.request.Close()
	return b.body.Close()
}
