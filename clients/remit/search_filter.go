package remit

import (
	"context"
	"encoding/json"
	"errors"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// A SearchIndex describes an index that has a table's columns as fields of its documents.
type SearchIndex struct {
	// Store is opensearch or qdrant.
	Store string
	// Fields has the field of each column that has another name in the index, such as "id": "metadata.page_id".
	Fields map[string]string
}

func (i SearchIndex) message() *accessv1.SearchIndex {
	return &accessv1.SearchIndex{Store: i.Store, Fields: i.Fields}
}

// A SearchFilter selects the documents of an index on which a subject has a permission. It marshals as a query for OpenSearch, or as a
// filter for Qdrant:
//
//	body, err := json.Marshal(map[string]any{"query": vector, "filter": filter, "limit": 10})
//
// The zero value, which a failed call returns, does not marshal.
type SearchFilter struct {
	// Token is the revision token of the data from which it was computed.
	Token string

	text string
}

const zeroSearchFilter = "remit: the SearchFilter is the zero value: handle the error of the call that returned it"

// JSON returns the text of the filter. Decoding it into an any can round its integers. For the zero value, the text is not valid JSON.
func (f SearchFilter) JSON() json.RawMessage {
	if f.text == "" { // nil would become null or be omitted, and a store reads both as no filter
		return json.RawMessage(zeroSearchFilter)
	}
	return json.RawMessage(f.text)
}

// MarshalJSON returns the text of the filter, and fails for the zero value.
func (f SearchFilter) MarshalJSON() ([]byte, error) {
	if f.text == "" {
		return nil, errors.New(zeroSearchFilter)
	}
	return []byte(f.text), nil
}

// SearchFilter is like [Client.ListFilter], for a search index. It selects documents by their indexed fields, which can be stale.
// [SearchPage] also verifies the hits against your current rows.
func (c *Client) SearchFilter(
	ctx context.Context, who Subject, permission string, table Table, index SearchIndex, options ...QuestionOption,
) (SearchFilter, error) {
	o := questionOptionsOf(options)
	response, err := c.listFilter(ctx, who, permission, table, index.message(), o)
	if response.isCandidates {
		return SearchFilter{}, filterTooLarge(o.maxValues, "SearchPage")
	}
	return response.search, err
}

func searchFilterOf(response *accessv1.GetListFilterResponse) (filterResponse, error) {
	text := response.GetSearchFilter()
	if text == "" { // it has ignored the index
		return filterResponse{}, olderNode()
	}
	if response.TooLarge {
		text = response.GetSearchCandidates()
	}
	if text == "" {
		return filterResponse{}, unexpected("it has no candidates")
	}
	filter := SearchFilter{Token: response.Token, text: text}
	return filterResponse{search: filter, token: response.Token, isCandidates: response.TooLarge}, nil
}
