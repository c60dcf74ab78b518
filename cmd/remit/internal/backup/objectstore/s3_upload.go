package objectstore

import (
	"bytes"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
)

const (
	// partSize is what an upload keeps in memory. With S3's limit on parts, it allows objects of 78 GiB.
	partSize = 8 << 20
	maxParts = 10_000
)

type multipartUpload struct{ key, id string }

type uploadedPart struct {
	PartNumber int
	ETag       string
}

func (s *s3) Put(ctx context.Context, key string, content io.Reader) error {
	var part bytes.Buffer // grows as needed, since most objects are small
	if _, err := part.ReadFrom(io.LimitReader(content, s.partSize)); err != nil {
		return err
	}
	if int64(part.Len()) < s.partSize {
		_, err := s.putBytes(ctx, key, nil, part.Bytes())
		return err
	}
	upload, err := s.createUpload(ctx, key)
	if err != nil {
		return err
	}
	if err = s.uploadParts(ctx, upload, &part, content); err != nil {
		s.abandon(upload)
	}
	cleanUp(func() { s.abortAbandoned(context.WithoutCancel(ctx)) })
	return err
}

// putBytes uploads an object or a part.
func (s *s3) putBytes(ctx context.Context, key string, query url.Values, body []byte) (etag string, err error) {
	request := s3Request{action: actionPut, method: http.MethodPut, key: key, query: query, body: body}
	if query == nil { // a part has the encryption of its upload
		request.header = s.encryption
	}
	err = s.do(ctx, request, func(response *http.Response) error {
		if etag = response.Header.Get("ETag"); etag == "" {
			return errNotS3 // some web servers answer every request with 200
		}
		return nil
	})
	return etag, err
}

func (s *s3) createUpload(ctx context.Context, key string) (multipartUpload, error) {
	var result struct {
		XMLName xml.Name `xml:"InitiateMultipartUploadResult"`
		ID      string   `xml:"UploadId"`
	}
	request := s3Request{action: actionPut, method: http.MethodPost, key: key, query: url.Values{"uploads": {""}}, header: s.encryption}
	err := s.do(ctx, request, func(response *http.Response) error { return decodeXML(response, &result) })
	return multipartUpload{key, result.ID}, err
}

// uploadParts uploads the part that has been read and the rest of the content, and completes the upload.
func (s *s3) uploadParts(ctx context.Context, upload multipartUpload, part *bytes.Buffer, content io.Reader) error {
	var parts []uploadedPart
	for number := 1; part.Len() > 0; number++ {
		if number > maxParts {
			return fmt.Errorf("write %s: the object exceeds the limit of %d MiB", s.name(upload.key), maxParts*s.partSize>>20)
		}
		etag, err := s.putBytes(ctx, upload.key, url.Values{"uploadId": {upload.id}, "partNumber": {strconv.Itoa(number)}}, part.Bytes())
		if err != nil {
			return err
		}
		parts = append(parts, uploadedPart{number, etag})
		part.Reset()
		if _, err := part.ReadFrom(io.LimitReader(content, s.partSize)); err != nil {
			return err
		}
	}
	body, err := xml.Marshal(struct {
		XMLName xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ CompleteMultipartUpload"`
		Part    []uploadedPart
	}{Part: parts})
	if err != nil {
		return err
	}
	request := s3Request{action: actionPut, method: http.MethodPost, key: upload.key, query: url.Values{"uploadId": {upload.id}}, body: body}
	request.stall = 10 * s.stall // joining the parts can take minutes
	return s.do(ctx, request, func(response *http.Response) error {
		return decodeXML(response, &struct {
			XMLName xml.Name `xml:"CompleteMultipartUploadResult"`
		}{})
	})
}

func (s *s3) abandon(upload multipartUpload) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.abandoned = append(s.abandoned, upload)
}

// abortAbandoned deletes the parts of failed uploads, which are invisible but billed. While the storage is down, it keeps them for later.
func (s *s3) abortAbandoned(ctx context.Context) {
	s.mu.Lock()
	uploads := s.abandoned
	s.abandoned = nil
	s.mu.Unlock()
	for _, upload := range uploads {
		request := s3Request{action: actionAbort, method: http.MethodDelete, key: upload.key, query: url.Values{"uploadId": {upload.id}}}
		if err := s.do(ctx, request, nil); isTemporary(err) || errors.Is(err, errStalled) {
			s.abandon(upload)
		}
	}
}
