package objectstore

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"io/fs"
	"iter"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

const parallelDeletes = 8

// An s3 store takes its settings, credentials and signatures from the AWS SDK, but sends its seven kinds of request itself: the SDK's
// S3 client would more than double the time to compile all this.
type s3 struct {
	s3Location
	stall       time.Duration
	backoff     time.Duration // before the first retry
	partSize    int64
	patience    int // further attempts, once the server has answered
	hasAnswered atomic.Bool

	settings atomic.Pointer[s3Settings] // nil until the first request, and after the credentials have failed

	mu        sync.Mutex
	abandoned []multipartUpload // could not be aborted yet
}

func openS3(location string) (Store, error) {
	parsed, err := parseS3Location(location)
	if err != nil {
		return nil, err
	}
	return &s3{s3Location: parsed, stall: stallTimeout, backoff: 200 * time.Millisecond, partSize: partSize}, nil
}

type listPage struct {
	XMLName  xml.Name `xml:"ListBucketResult"`
	Contents []struct {
		Key  string
		Size int64
	}
	Prefixes              []string `xml:"CommonPrefixes>Prefix"`
	IsTruncated           bool
	NextContinuationToken string
}

func (s *s3) List(ctx context.Context, dir, after string) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		prefix := s.prefix + dir
		query := url.Values{"list-type": {"2"}, "delimiter": {"/"}, "prefix": {prefix}}
		if after != "" {
			query.Set("start-after", prefix+after)
		}
		for {
			var page listPage
			err := s.do(ctx, s3Request{action: actionList, method: http.MethodGet, key: dir, query: query}, func(response *http.Response) error {
				page = listPage{}
				if err := decodeXML(response, &page); err != nil {
					return err
				}
				if page.IsTruncated && (page.NextContinuationToken == "" || page.NextContinuationToken == query.Get("continuation-token")) {
					return errors.New("the listing is incomplete: the server must support ListObjectsV2")
				}
				return nil
			})
			if err != nil {
				yield(Entry{}, err)
				return
			}
			for _, entry := range page.entries(prefix) {
				// The server also returns the directory that after names, and the empty object that consoles create for dir.
				if entry.Name > after && !yield(entry, nil) {
					return
				}
			}
			if !page.IsTruncated {
				return
			}
			query.Del("start-after")
			query.Set("continuation-token", page.NextContinuationToken)
		}
	}
}

func (p listPage) entries(prefix string) (entries []Entry) {
	for _, object := range p.Contents {
		entries = append(entries, Entry{Name: strings.TrimPrefix(object.Key, prefix), Size: object.Size})
	}
	for _, dir := range p.Prefixes {
		entries = append(entries, Entry{Name: strings.TrimPrefix(dir, prefix)})
	}
	slices.SortFunc(entries, func(a, b Entry) int { return cmp.Compare(a.Name, b.Name) })
	return entries
}

// Delete sends a request for each object, because not all servers support DeleteObjects.
func (s *s3) Delete(ctx context.Context, keys ...string) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallelDeletes)
	for _, key := range keys {
		group.Go(func() error {
			if err := s.do(ctx, s3Request{action: actionDelete, method: http.MethodDelete, key: key}, nil); !errors.Is(err, fs.ErrNotExist) {
				return err
			}
			return nil
		})
	}
	return group.Wait()
}
