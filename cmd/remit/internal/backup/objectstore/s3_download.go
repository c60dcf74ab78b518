package objectstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
)

func (s *s3) Get(ctx context.Context, key string) (io.ReadCloser, error) {
	d := &download{ctx: ctx, store: s, key: key}
	if err := d.open(); err != nil {
		return nil, err
	}
	return d, nil
}

// A download resumes where its connection broke.
type download struct {
	ctx       context.Context
	store     *s3
	key, etag string
	body      io.ReadCloser
	offset    int64
	breaks    int // since the last progress
}

// open requests the rest of the object.
func (d *download) open() error {
	request := s3Request{action: actionGet, method: http.MethodGet, key: d.key}
	if d.offset > 0 {
		request.header = http.Header{"Range": {fmt.Sprintf("bytes=%d-", d.offset)}}
	}
	return d.store.do(d.ctx, request, func(response *http.Response) error {
		etag := response.Header.Get("ETag")
		if d.offset > 0 && etag != d.etag { // a repeated upload has other ciphertext
			return errors.New("the object was replaced during the download: try again")
		}
		if response.StatusCode != http.StatusPartialContent { // a server may ignore the range
			if _, err := io.CopyN(io.Discard, response.Body, d.offset); err != nil {
				return connectionError(response.Request.URL.Host, err)
			}
		}
		d.etag, d.body, response.Body = etag, response.Body, http.NoBody
		return nil
	})
}

func (d *download) Read(p []byte) (int, error) {
	for {
		n, err := d.body.Read(p)
		if d.offset += int64(n); n > 0 {
			d.breaks = 0
		}
		if err == nil || err == io.EOF {
			return n, err
		}
		if d.breaks++; d.breaks > d.store.patience {
			if errors.Is(err, io.ErrUnexpectedEOF) { // which would pass for a truncated object
				err = errors.New("the connection closed during the download: try again")
			}
			return n, &fs.PathError{Op: actionGet.verb, Path: d.store.name(d.key), Err: err}
		}
		_ = d.body.Close() // it has failed already
		if err = d.open(); err != nil || n > 0 {
			return n, err
		}
	}
}

func (d *download) Close() error { return d.body.Close() }
