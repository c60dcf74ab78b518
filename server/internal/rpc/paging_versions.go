package rpc

import (
	"cmp"
	"context"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/fsm"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/pagecache"
	"github.com/remit-io/remit/server/internal/tokens"
	"github.com/remit-io/remit/server/internal/wait"
)

// versionsInterval is how often the node looks for versions that it need not keep any more.
const versionsInterval = time.Second

// A PagedRequest asks for a page of a list.
type PagedRequest interface {
	tokenRequest
	GetPagination() *paginationv1.PaginationRequest
}

// A versionPosition is where a page begins, and in which version of the project.
type versionPosition struct {
	node    string // which keeps the version
	version uint64
	token   string // of its revision
	after   string // empty at the beginning, and at the end
}

func (p versionPosition) String() string {
	return strings.Join([]string{p.node, strconv.FormatUint(p.version, 16), p.token, p.after}, "\n")
}

func parseVersionPosition(text string) (p versionPosition, epoch fsm.Epoch, ok bool) {
	parts := strings.SplitN(text, "\n", 4)
	if len(parts) < 4 {
		return p, epoch, false
	}
	version, err := strconv.ParseUint(parts[1], 16, 64)
	t, ok := tokens.Parse(parts[2])
	return versionPosition{parts[0], version, parts[2], parts[3]}, t.Epoch, ok && err == nil
}

// keptElsewhere means that another node has to answer the call, since it keeps the version that the list comes from.
type keptElsewhere struct{ node string }

func (e *keptElsewhere) Error() string { return "node " + e.node + " holds the list" }

// Versions keeps projects as they were, for the next pages of lists.
type Versions struct {
	*Reader
	memory  *memoryWatch
	node    string // this one; empty for a server that stays alone
	started time.Time
	Kept    pagecache.Versions
	Live    pagecache.LiveSurveys
}

// A versionReader reads the pages of a list that all come from one version of a project.
type versionReader[T any] struct {
	*Versions
	ctx   context.Context
	call  *Call
	list  Listing
	limit int
	// from returns the source in the project of a view. That has no state, since only the project is kept.
	from func(convert.View) (Source[T], error)
}

// VersionPage is Page for a list whose pages all come from the revision of the first one. So whoever reads them to the
// end has all of it, once. The caller's admin permissions are checked for each page, at the state of the call. It also returns the
// token of the list's revision.
func VersionPage[T any](ctx context.Context, s *Versions, c *Call, v convert.View, list Listing, req PagedRequest, from func(convert.View) (Source[T], error)) (
	taken []T, next *paginationv1.PaginationResponse, token string, err error,
) {
	limit, cursor, err := list.Page(c.State, req.GetPagination(), MaxLongPage)
	if err != nil {
		return nil, nil, "", err
	}
	r := versionReader[T]{s, ctx, c, list, limit, from}
	var at versionPosition
	if cursor == "" {
		taken, at, err = r.begin(v)
	} else {
		taken, at, err = r.resume(v, cursor)
	}
	if err != nil {
		return nil, nil, "", err
	}
	next = &paginationv1.PaginationResponse{}
	if at.after != "" {
		next.NextCursor = list.Cursor(c.State, at.String())
	}
	return taken, next, at.token, nil
}

// LivePage is VersionPage for a list that reads each page from the state of its call, and therefore keeps nothing.
func LivePage[T any](ctx context.Context, s *Versions, c *Call, v convert.View, list Listing, req PagedRequest, from func(convert.View) (Source[T], error)) (
	taken []T, next *paginationv1.PaginationResponse, token string, err error,
) {
	list.Call = "live " + list.Call
	limit, after, err := list.Page(c.State, req.GetPagination(), MaxLongPage)
	if err != nil {
		return nil, nil, "", err
	}
	taken, after, err = versionReader[T]{s, ctx, c, list, limit, from}.read(pagecache.Version{Project: v.Project, Organisation: v.Organisation}, after, func() {})
	if next = new(paginationv1.PaginationResponse); after != "" {
		next.NextCursor = list.Cursor(c.State, after)
	}
	return taken, next, s.TokenOf(c.State), err
}

// begin reads the first page from the state of the call, as a check would. If there are more, the node keeps the version for them.
func (r versionReader[T]) begin(v convert.View) (taken []T, at versionPosition, err error) {
	now := r.Uptime()
	version := pagecache.Version{Project: v.Project, Organisation: v.Organisation, Epoch: v.State.Epoch, Revision: v.State.Revision, Newest: now - r.Age()}
	if taken, at.after, err = r.read(version, "", func() { at.node, at.version = r.node, r.Kept.Keep(version, now) }); err != nil {
		return nil, at, err
	}
	at.token = tokens.New(v.State.Cluster, version.Epoch, version.Revision).String()
	return taken, at, nil
}

// resume reads another page. Whoever was stopped since the first one may be on it, so there is none then.
func (r versionReader[T]) resume(v convert.View, cursor string) (taken []T, at versionPosition, err error) {
	at, epoch, ok := parseVersionPosition(cursor)
	if !ok || epoch != r.call.State.Epoch {
		return nil, at, reason.ListExpired.With()
	}
	if at.node != r.node {
		return nil, at, &keptElsewhere{at.node}
	}
	version, ok := r.Kept.Get(at.version, r.Uptime())
	if !ok || !v.Project.HasStopsOf(version.Project) {
		return nil, at, reason.ListExpired.With()
	}
	if r.list.stops != nil && r.isStopped(v.Project, version.Project) {
		return nil, at, reason.ListExpired.With()
	}
	if taken, at.after, err = r.read(version, at.after, func() {}); err == nil && at.after == "" {
		r.Kept.End(at.version)
	}
	return taken, at, err
}

// stopsNear selects the stops on resources that concern a list.
type stopsNear struct {
	uri        string
	below      bool
	parents    *fsm.RequestLinks
	principals []string
}

// WithStopsNear returns a listing whose later pages expire if a stop is placed that concerns the canonical URI or, with below, its subtree. A
// subject with a principal limits that to its own stops. Stops in other tenants do not end the list.
func (l Listing) WithStopsNear(uri string, below bool, who fsm.Subject) Listing {
	l.stops = &stopsNear{uri: uri, below: below, parents: who.Parents}
	if who.Principal != "" {
		l.stops.principals = []string{who.Principal, cmp.Or(who.Actor, who.Principal)}
	}
	return l
}

// isStopped reports whether a new stop on a resource concerns the list, or whether there are too many to tell.
func (r versionReader[T]) isStopped(now, earlier *fsm.Project) bool {
	if now.ResourceStopCount() == 0 {
		return false
	}
	w := r.Work(r.ctx, r.call)
	defer w.Done()
	near := r.list.stops
	return now.WithBudget(w.Budget).AddsStopsNear(earlier, near.uri, near.below, near.parents, near.principals...) || w.Err() != nil
}

// read returns what a page has, and after which place the next one resumes, if there may be more. In that case it calls keep.
func (r versionReader[T]) read(version pagecache.Version, behind string, keep func()) (taken []T, next string, err error) {
	w := r.Work(r.ctx, r.call)
	defer w.Done()
	from, err := r.from(convert.View{Organisation: version.Organisation, Project: version.WithBudget(w.Budget), Caller: &r.call.Caller})
	if err = cmp.Or(err, r.ctx.Err()); err != nil {
		return nil, "", err
	}
	if from.Survey != nil {
		r.Kept.Recall(version.Project, r.surveyName(), from.Survey)
	}
	taken, last, more := take(w, from, behind, r.limit)
	if !more || w.Err() != nil {
		return taken, "", w.Err()
	}
	if keep(); from.Survey != nil {
		r.Kept.Remember(version.Project, r.surveyName(), from.Survey)
	}
	return taken, from.Place(last), nil
}

func (r versionReader[T]) surveyName() string {
	return r.call.Caller.Principal() + "\n" + r.list.Call + "\n" + r.list.About
}

// askKeeper forwards a call to the node that keeps the list, with the credential that it came with. That node authorizes it
// as any other, and does not forward it again.
func (p *Pipeline) askKeeper(ctx context.Context, c *Call, node string) (response, error) {
	conn := p.Peers.OtherMembers()[node]
	if conn == nil || isForwarded(ctx) {
		return response{call: c}, reason.ListExpired.With()
	}
	reply, err := NewReply(c.Method)
	if err != nil {
		return response{call: c}, err
	}
	asking, cancel := context.WithTimeout(ctx, LeaderTimeout(ctx))
	defer cancel()
	err = conn.Invoke(metadata.NewOutgoingContext(asking, whoCalls(ctx, c)), c.Method, c.Request, reply, grpc.MaxCallRecvMsgSize(maxForwardedResponse))
	switch status.Code(err) {
	case codes.OK:
	case codes.Unavailable, codes.DeadlineExceeded: // it may be gone with all that it kept, and other nodes answer now
		return response{call: c}, cmp.Or(ctx.Err(), reason.ListExpired.With())
	default:
		return response{call: c}, err
	}
	a := response{resp: reply, call: c}
	a.header = p.headerOf(a).Copy()
	a.header.Set(metadataNode, node)
	return a, nil
}

// clean drops old versions that nobody needs or that there is no memory for, until the context ends.
func (vs *Versions) clean(ctx context.Context) {
	for wait.Sleep(ctx, versionsInterval) {
		state := vs.Store.State()
		vs.Kept.Clean(state, RoomForVersions(vs.memory.Least.Load(), state.Bytes()), vs.Uptime())
		vs.Live.Clean(vs.Uptime())
	}
}

// Uptime is the time since the server started.
func (vs *Versions) Uptime() time.Duration { return time.Since(vs.started) }
