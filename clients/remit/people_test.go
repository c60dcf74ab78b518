package remit

import (
	"reflect"
	"testing"

	"google.golang.org/protobuf/proto"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
)

func TestPeople(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.answers(func(s seen) (proto.Message, error) {
			req := s.request.(*accessv1.ListPeopleRequest)
			access := &accessv1.TenantAccess{Role: "member", Group: "group:eng", ResourceUri: req.ResourceUri, Resources: req.Pagination.GetLimit()}
			return &accessv1.ListPeopleResponse{
				People:     []*accessv1.TenantPerson{{PrincipalId: req.Search, Suspended: true, Access: []*accessv1.TenantAccess{access}}},
				Pagination: &paginationv1.PaginationResponse{NextCursor: req.Pagination.GetCursor()}, NamesHidden: true, Token: tokenAt(0, 5),
			}, nil
		})
		page, err := w.client(Config{}).People(t.Context(), "/ws/1", PeopleQuery{Search: "dana", Limit: 7, Cursor: "c"})
		if err != nil || len(page.People) != 1 || page.NextCursor != "c" || !page.NamesHidden {
			t.Fatalf("got %+v and %v", page, err)
		}
		want := []PersonAccess{{Role: "member", Group: "group:eng", Resource: "/ws/1", Resources: 7}}
		if p := page.People[0]; p.Principal != "dana" || !p.Suspended || !reflect.DeepEqual(p.Access, want) {
			t.Errorf("got %+v", p)
		}
	})
}

func TestAnIgnoredPrefixFails(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.answers(func(s seen) (proto.Message, error) {
			if _, isPeople := s.request.(*accessv1.ListPeopleRequest); isPeople {
				return &accessv1.ListPeopleResponse{Token: tokenAt(0, 5)}, nil
			}
			return &accessv1.ListHoldersResponse{Token: tokenAt(0, 5)}, nil
		})
		c := w.client(Config{})
		_, ofPeople := c.People(t.Context(), "/ws/1", PeopleQuery{}, PrincipalPrefix("user:"))
		_, ofWho := c.Who(t.Context(), "/ws/1", "read", PrincipalPrefix("user:"))
		if Reason(ofPeople) != "UNIMPLEMENTED" || Reason(ofWho) != "UNIMPLEMENTED" {
			t.Errorf("got %v and %v", ofPeople, ofWho)
		}
	})
}
