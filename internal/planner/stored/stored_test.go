package stored_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/planner/stored"
	"github.com/remit-io/remit/internal/testing/clitest"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	"github.com/remit-io/remit/proto/reason"
)

func TestMain(m *testing.M) { clitest.Main(m) }

func everyKind() planner.State {
	s := planner.NewState()
	for r, d := range map[planner.Record]*planner.Definition{
		{Kind: planner.Permission, Name: "read"}:                                      {Description: "Read", Sensitive: true},
		{Kind: planner.Permission, Name: "plan"}:                                      {},
		{Kind: planner.Reserved, Name: "plan"}:                                        nil,
		planner.Requires("read", "plan", "/ws/*"):                                     nil,
		{Kind: planner.Role, Name: "reader"}:                                          {Permissions: planner.Set{"read"}, Description: "Reads"},
		{Kind: planner.Role, Name: "small"}:                                           {Permissions: planner.Set{"read"}, Conditions: planner.Set{"amount <= 5"}},
		{Kind: planner.Role, Name: "own@/ws/1"}:                                       {Includes: planner.Set{"reader"}, Conditions: planner.Set{"amount <= 7"}},
		{Kind: planner.Group, Name: "group:all"}:                                      {Description: "All"},
		{Kind: planner.Group, Name: "group:team@/ws/1"}:                               {Description: "Team"},
		{Kind: planner.Membership, Principal: "anna", Name: "group:all"}:              nil,
		{Kind: planner.Grant, Principal: "anna", Resource: "/ws/1", Name: "plan"}:     nil,
		{Kind: planner.Link, Resource: "/ws/1/a", Name: "/ws/1/b"}:                    nil,
		{Kind: planner.Closed, Resource: "/ws/1/b"}:                                   nil,
		{Kind: planner.Stopped, Principal: "ben"}:                                     nil,
		{Kind: planner.StoppedOn, Principal: "anna", Resource: "/ws/2"}:               nil,
		{Kind: planner.StoppedOn, Principal: "anna", Resource: "/ws/3", Name: "read"}: nil,
	} {
		s.Put(r, d)
	}
	s.Add(planner.Record{Kind: planner.Grant, IsRole: true, Principal: "anna", Resource: "/ws/1", Name: "reader"}, planner.Value{Until: 4e12})
	s.Add(planner.Record{Kind: planner.Link, Resource: "/ws/1/a", Name: "/ws/1/c"}, planner.Value{Until: 4e12})
	s.Put(planner.Record{Kind: planner.Link, Resource: "/ws/1/a", Name: "/ws/1/b", HoldersOf: "plan", UpTo: "reader"}, nil)
	s.Names["/ws/1"], s.PrincipalNames["anna"] = planner.Label{Text: "Acme"}, planner.Label{Text: "Anna"}
	return s
}

// What the planner writes to a real node is read back, for every kind of record and every type that the history knows.
func TestEveryKindIsRead(t *testing.T) {
	n, c := clitest.StartEmptyNode(t), planner.Comparison{Desired: everyKind(), Boundary: func(planner.Record) bool { return true }}
	differences := c.Differences()
	// The planner compares none of these. Policy files compare the resource types as a whole.
	types := strings.Fields(`RECORD_TYPE_UNSPECIFIED CLUSTER ORGANISATION PROJECT API_KEY BACKUP REVIEW RESOURCE_TYPES
		PROVIDER PROVIDER_USER PROVIDER_GROUP PROVIDER_MEMBERSHIP NODE`)
	types = append(types, "LIMITED_LINK") // of the kind Link
	for k := range planner.Kinds {
		if types = append(types, strings.ToUpper(k.String())); !slices.ContainsFunc(differences, func(d *planner.Difference) bool { return d.Kind == k }) {
			t.Errorf("everyKind has no %s", k)
		}
	}
	for name := range historyv1.RecordType_value {
		if !slices.Contains(types, name) {
			t.Errorf("the record type %s needs a planner.Kind, or an exception here", name)
		}
	}
	changes, _ := planner.Changes(c.Atomic(differences), nil)
	n.Apply(changes...)

	read := stored.NewProject()
	_, err := read.Read(n.Ctx, changesv1.NewChangesServiceClient(n.Conn), stored.Query{
		Request: &changesv1.ExportRequest{ProjectName: "production", WithDefinitions: true},
	})
	if err != nil {
		t.Fatal(err)
	}
	stops, err := accessv1.NewAccessServiceClient(n.Conn).ListStoppedPrincipals(n.Ctx, &accessv1.ListStoppedPrincipalsRequest{ProjectName: "production"})
	if err != nil {
		t.Fatal(err)
	}
	read.Take(stored.In(stops), nil)
	c.Stored = read.State
	for _, d := range c.Differences() {
		t.Errorf("after reading, the planner would still %s %+v", d.Action, d.Record)
	}
	if !read.UsesScopes || !read.UsesRequirements || !maps.Equal(read.Reserved, map[string]bool{"plan": true}) {
		t.Errorf("got %+v", read)
	}
}

// A new field of an export may be a restriction, and dropping one gives access.
func TestEveryFieldOfAnExportIsKnown(t *testing.T) {
	for message, known := range map[proto.Message]int{
		&changesv1.ExportResponse{}: 9, &changesv1.Definitions{}: 13, &changesv1.Row{}: 13, &changesv1.Restrictions{}: 6,
	} {
		if d := message.ProtoReflect().Descriptor(); d.Fields().Len() != known {
			t.Errorf("%s has a new field: read it in this package, and add an example to everyKind", d.Name())
		}
	}
}

// scripted returns its errors in turn. nil stands for a page with one closed resource, which is named after the call.
type scripted struct {
	changesv1.ChangesServiceClient
	errs  []error
	calls int
}

func (s *scripted) Export(context.Context, *changesv1.ExportRequest, ...grpc.CallOption) (*changesv1.ExportResponse, error) {
	s.calls++
	page := &changesv1.ExportResponse{Definitions: &changesv1.Definitions{ClosedResources: []string{fmt.Sprint("/", s.calls)}}}
	if s.calls < len(s.errs) {
		page.Pagination = &paginationv1.PaginationResponse{NextCursor: "more"}
	}
	return page, s.errs[s.calls-1]
}

func TestReadIsOfOneRevision(t *testing.T) {
	expired := reason.Error(codes.Aborted, "LIST_EXPIRED", "", nil)
	for name, test := range map[string]struct {
		errs              []error
		pages             int
		want              string
		isComplete, fails bool
	}{
		"whole":   {errs: []error{nil, nil}, want: "/0/1/2", isComplete: true},
		"limited": {errs: []error{nil, nil}, pages: 1, want: "/0/1"},
		"expired": {errs: []error{nil, expired, nil, nil}, pages: 2, want: "/0/3/4", isComplete: true},
		"failed":  {errs: []error{nil, context.Canceled}, want: "/0", fails: true},
	} {
		read, got := stored.NewProject(), ""
		read.Put(planner.Record{Kind: planner.Closed, Resource: "/0"}, nil)
		isComplete, err := read.Read(t.Context(), &scripted{errs: test.errs}, stored.Query{Request: &changesv1.ExportRequest{}, MaxPages: test.pages})
		for _, r := range slices.SortedFunc(maps.Keys(read.Records), planner.Record.Compare) {
			got += r.Resource
		}
		if got != test.want || isComplete != test.isComplete || (err != nil) != test.fails {
			t.Errorf("%s: got %s, %t, %v", name, got, isComplete, err)
		}
	}
}
