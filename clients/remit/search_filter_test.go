package remit

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

type documentPermission string

func (p documentPermission) String() string { return string(p) }

var (
	documentType = NewResourceType(TypeDeclaration[int, documentPermission]{
		Name: "doc", Table: docs, Permissions: []documentPermission{"read"}, Columns: idColumn,
	})
	firstDocument = Search[int, int, int]{
		Index: SearchIndex{Store: "qdrant"}, Size: 1,
		Find: func(context.Context, SearchFilter, int) ([]int, error) { return []int{1}, nil },
		Key:  func(hit int) int { return hit },
		Load: func(context.Context, []int) (map[int]int, error) { return map[int]int{1: 1}, nil },
	}
)

func TestAZeroSearchFilterIsNoJSON(t *testing.T) {
	var zero SearchFilter
	type request struct {
		Filter json.RawMessage `json:"filter,omitempty"`
	}
	for _, body := range []any{zero, &zero, map[string]any{"filter": zero}, zero.JSON(), request{zero.JSON()}} {
		if text, err := json.Marshal(body); err == nil {
			t.Errorf("%T marshals as %s", body, text)
		}
	}
	if text := fmt.Appendf(nil, `{"bool": {"filter": [%s]}}`, zero.JSON()); json.Valid(text) {
		t.Errorf("a store would accept %s", text)
	}
}

func TestASearchNeedsTheFilterThatItHasRequested(t *testing.T) {
	tree := &accessv1.Expression{Operator: accessv1.Operator_ALWAYS}
	inWorld(t, func(t *testing.T, w *world) {
		for _, test := range []struct {
			response *accessv1.GetListFilterResponse
			want     string
		}{
			{&accessv1.GetListFilterResponse{Filter: tree, Candidates: tree}, "UNIMPLEMENTED"},
			{&accessv1.GetListFilterResponse{TooLarge: true, Candidates: tree}, "UNIMPLEMENTED"},
			{&accessv1.GetListFilterResponse{SearchFilter: new("")}, "UNIMPLEMENTED"},
			{&accessv1.GetListFilterResponse{TooLarge: true, SearchFilter: new(`{"match_none":{}}`)}, "UNEXPECTED_ANSWER"},
		} {
			w.answers(func(seen) (proto.Message, error) { return test.response, nil })
			client := w.client(Config{})
			filter, filterErr := client.SearchFilter(t.Context(), Everyone(), "read", docs, firstDocument.Index)
			_, pageErr := SearchPage(t.Context(), client, Everyone(), "read", docs, idColumn, firstDocument)
			if filter != (SearchFilter{}) || Reason(filterErr) != test.want || Reason(pageErr) != test.want {
				t.Errorf("%v: got %v, %v and %v, want %s", test.response, filter, filterErr, pageErr, test.want)
			}
		}
	})
}

func TestASearchIsAsFreshAsItsAuthorizer(t *testing.T) {
	const result = `{"token": %q, "pending": %t, "revoking": %[2]t, "recent": false, "scope": "/", "horizon": "{\"mapping\": \"billing\"}"}`
	const exact = `{"must":[{"key":"id","match":{"any":[9007199254740993]}}]}`
	inWorld(t, func(t *testing.T, w *world) {
		w.answers(func(s seen) (proto.Message, error) {
			if _, isList := s.request.(*accessv1.GetListFilterRequest); isList {
				return &accessv1.GetListFilterResponse{SearchFilter: new(exact), Token: tokenAt(0, 20)}, nil
			}
			return allowEverything(s)
		})
		search := func(isRevoking bool) (SearchFilter, []error) {
			db := answering(fmt.Sprintf(result, tokenAt(0, 5), isRevoking))
			a := NewAuthorizer(w.client(Config{}), db, Principal("anna"), AuthorizerConfig{})
			filter, untypedErr := a.SearchFilter(t.Context(), "read", docs, firstDocument.Index)
			_, typedErr := documentType.For(a).SearchFilter(t.Context(), "read", firstDocument.Index)
			_, pageErr := SearchPageFor(t.Context(), documentType.For(a), "read", firstDocument)
			return filter, []error{untypedErr, typedErr, pageErr}
		}

		filter, errs := search(false)
		if text, err := json.Marshal(filter); string(text) != exact || errors.Join(errs...) != nil {
			t.Errorf("got %s, %v, %v", text, err, errs)
		}
		var got []string
		for _, call := range w.calls() {
			got = append(got, call.request.(interface{ GetToken() string }).GetToken()+" "+call.headers.Get(freshMappingHeader)[0])
		}
		ofDatabase, ofFilter := tokenAt(0, 5)+" billing", tokenAt(0, 20)+" billing"
		if want := []string{ofDatabase, ofDatabase, ofDatabase, ofFilter}; !slices.Equal(got, want) {
			t.Errorf("the calls have %q, want %q", got, want)
		}

		_, errs = search(true)
		for _, err := range errs {
			if Reason(err) != RelayBehind {
				t.Errorf("with an undelivered revocation: got %v", err)
			}
		}
		w.wantExemptions()
	})
}
