// Package scim serves SCIM 2.0 (RFC 7643 and 7644), by which an identity provider pushes its users and groups. It turns
// requests into calls of IdentityService, and decides nothing else. The caller's key says which provider it is.
package scim

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	identityv1 "github.com/remit-io/remit/proto/identity/v1"
	"github.com/remit-io/remit/server/internal/httpapi"
)

const (
	// base is what all paths begin with.
	base      = "/scim/v2"
	mediaType = "application/scim+json"
)

type handler struct {
	options  httpapi.Options
	identity identityv1.IdentityServiceClient
	next     http.Handler
}

// Handler serves SCIM by calls on conn. All other paths are for the next handler.
func Handler(conn grpc.ClientConnInterface, options httpapi.Options, next http.Handler) http.Handler {
	return &handler{options: options, identity: identityv1.NewIdentityServiceClient(conn), next: next}
}

// A request is one about users, or about groups.
type request struct {
	ctx      context.Context
	call     *httpapi.Call
	identity identityv1.IdentityServiceClient
	kind     *kind
	id       string // from the path; empty for a list and for POST
	query    query
	// token is that of the last answer. What is read next is at least as fresh.
	token string
}

// An answer is one without an error.
type answer struct {
	status   int
	body     any // or nil
	location string
	related  int // how many members and groups the body names
}

// ServeHTTP answers one request.
func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path != base && !strings.HasPrefix(r.URL.Path, base+"/") {
		h.next.ServeHTTP(w, r)
		return
	}
	h.options.NameNode(w)
	w.Header().Set("Content-Type", mediaType)
	w.Header().Set("X-Content-Type-Options", "nosniff")
	if err := h.serve(w, r); err != nil {
		writeError(w, err)
	}
}

func (h *handler) serve(w http.ResponseWriter, r *http.Request) error {
	c, err := h.options.Begin(w, r)
	if err != nil {
		return err
	}
	a, err := h.route(c, w, r)
	c.WriteHeaders()
	if err != nil {
		return err
	}
	var body []byte
	if a.body != nil {
		done, err := c.AwaitTurn(a.related * referenceBytes)
		if err != nil {
			return err
		}
		body = c.Pack(encode(a.body))
		done()
	}
	if a.location != "" {
		w.Header().Set("Location", a.location)
	}
	w.WriteHeader(a.status)
	_, _ = w.Write(body) // if it fails, the caller has gone
	return nil
}

func (h *handler) route(c *httpapi.Call, w http.ResponseWriter, r *http.Request) (answer, error) {
	endpoint, id, _ := strings.Cut(strings.Trim(strings.TrimPrefix(r.URL.Path, base), "/"), "/")
	refuse := func(allowed string) (answer, error) {
		w.Header().Set("Allow", allowed)
		return answer{}, httpapi.MethodNotAllowed.With(r.Method, httpapi.Excerpt(r.URL.Path), allowed)
	}
	endpoint = strings.ToLower(endpoint)
	if endpoint == "bulk" || endpoint == "me" || endpoint == ".search" || id == ".search" {
		return answer{}, &problem{status: http.StatusNotImplemented, detail: "/Bulk, /Me and /.search are not supported: use /Users and /Groups"}
	}
	k, ok := kinds[endpoint]
	if !ok {
		body, ok := discovery()[strings.TrimSuffix(endpoint+"/"+strings.ToLower(id), "/")]
		if !ok {
			return answer{}, notFound("unknown path %q: expected /Users, /Groups, /ServiceProviderConfig, /Schemas or /ResourceTypes under "+base,
				httpapi.Excerpt(r.URL.Path))
		}
		if r.Method != http.MethodGet {
			return refuse("GET")
		}
		if r.URL.Query().Has("filter") { // RFC 7644, section 4: the client must not assume that the result matches it
			return answer{}, &problem{status: http.StatusForbidden, detail: "the discovery endpoints do not support filter: omit it"}
		}
		return answer{status: http.StatusOK, body: body}, nil
	}

	q, err := parseQuery(k, r.URL.RawQuery)
	if err != nil {
		return answer{}, err
	}
	req := &request{ctx: forManyCalls(c.Context), call: c, identity: h.identity, kind: k, id: id, query: q}
	switch {
	case id == "" && r.Method == http.MethodGet:
		return req.list()
	case id == "" && r.Method == http.MethodPost:
		return req.write(readResource, req.create)
	case id == "":
		return refuse("GET, POST")
	case r.Method == http.MethodGet:
		return req.get()
	case r.Method == http.MethodPut:
		return req.write(readResource, req.replace)
	case r.Method == http.MethodPatch:
		return req.write(readPatch, req.patch)
	case r.Method == http.MethodDelete:
		return req.delete()
	}
	return refuse("GET, PUT, PATCH, DELETE")
}

// forManyCalls drops the headers that are made for a single call. One request makes several, and chooses these itself.
func forManyCalls(ctx context.Context) context.Context {
	md, _ := metadata.FromOutgoingContext(ctx)
	for _, name := range []string{"remit-request-id", "remit-consistency", "remit-token", "remit-reason"} {
		delete(md, name)
	}
	return metadata.NewOutgoingContext(ctx, md)
}

// encode returns the JSON of a value. Equal values have equal texts.
func encode(value any) []byte { return bytes.TrimSuffix(httpapi.Encode(value), []byte("\n")) }

// decode reads JSON, and keeps its numbers as they are written.
func decode(text []byte, into any) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	return decoder.Decode(into)
}
