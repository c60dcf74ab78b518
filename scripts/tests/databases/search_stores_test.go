package databases

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"math/big"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// A filterStore has the rows of the table docs as documents, with their columns in the object metadata.
type filterStore interface {
	name() string
	// keys returns the sorted primary keys of the documents that a filter selects.
	keys(ctx context.Context, filter string) ([]int, error)
}

// fieldType is text for the integers and UUIDs of a project whose templates do not declare them.
func (c tableColumn) fieldType(isTyped bool) string {
	if !isTyped && (c.Type == "INT" || c.Type == "UUID") {
		return "TEXT"
	}
	return c.Type
}

func startFilterStores(t *testing.T, isTyped bool) []filterStore {
	documents := tableDocuments(isTyped)
	types := map[string]string{"INT": "long", "UUID": "keyword", "TEXT": "keyword", "BOOL": "boolean", "DECIMAL": "double"}
	properties := object{}
	for _, c := range tableColumns {
		properties[c.Name] = object{"type": types[c.fieldType(isTyped)]}
	}
	mappings := object{"properties": object{"metadata": object{"properties": properties}}}
	return []filterStore{newFilterIndex(t, mappings, documents), startQdrantEngine(t, isTyped, documents)}
}

// tableDocuments leaves out the rows with a decimal that no double holds. A NULL is a missing field, or null, and a zero has either sign.
func tableDocuments(isTyped bool) map[int]object {
	documents := map[int]object{}
	for pk, row := range tableRows {
		metadata, fits := object{}, true
		for _, c := range tableColumns {
			value, ok := row[c.Name]
			switch {
			case !ok || value == "NaN":
				if pk%2 == 0 {
					metadata[c.Name] = nil
				}
			case c.Type == "DECIMAL" && value == "0" && pk%2 == 0:
				metadata[c.Name] = json.Number("-0.0")
			case c.Type == "DECIMAL":
				fits = fits && isDouble(value)
				metadata[c.Name] = asFloat(value)
			case c.fieldType(isTyped) == "INT" || c.Type == "BOOL":
				metadata[c.Name] = json.RawMessage(value)
			default:
				metadata[c.Name] = value
			}
		}
		if fits {
			documents[pk] = object{"metadata": metadata}
		}
	}
	return documents
}

func asFloat(number string) json.Number {
	f, _ := strconv.ParseFloat(number, 64)
	return json.Number(strconv.FormatFloat(f, 'e', -1, 64))
}

func isDouble(number string) bool {
	exact, _ := new(big.Rat).SetString(number)
	rounded, _ := new(big.Rat).SetString(asFloat(number).String())
	return exact.Cmp(rounded) == 0
}

// A filterIndex is the URL of an index in OpenSearch.
type filterIndex string

func newFilterIndex(t *testing.T, mappings object, documents map[int]object) filterIndex {
	server := os.Getenv("REMIT_TEST_OPENSEARCH")
	if server == "" {
		t.Skip("make test-search runs this test")
	}
	url := server + "/filters-" + strings.ToLower(rand.Text())
	send := func(ctx context.Context, method, path string, lines ...any) string {
		var body strings.Builder
		for _, line := range lines {
			must(t, json.NewEncoder(&body).Encode(line))
		}
		response, err := harness.Request(ctx, http.DefaultClient, method, url+path, "", body.String())
		must(t, err)
		return response
	}
	send(t.Context(), http.MethodPut, "", object{"mappings": mappings})
	t.Cleanup(func() { send(context.Background(), http.MethodDelete, "") })
	var lines []any
	for pk, document := range documents {
		lines = append(lines, object{"index": object{"_id": strconv.Itoa(pk)}}, document)
	}
	if response := send(t.Context(), http.MethodPost, "/_bulk?refresh=true", lines...); !strings.Contains(response, `"errors":false`) {
		t.Fatal(response)
	}
	return filterIndex(url)
}

func (filterIndex) name() string { return "opensearch" }

func (x filterIndex) keys(ctx context.Context, filter string) ([]int, error) {
	body := `{"size": 1000, "_source": false, "query": {"bool": {"filter": ` + filter + `}}}`
	text, err := harness.Request(ctx, http.DefaultClient, http.MethodPost, string(x)+"/_search", "", body)
	if err != nil {
		return nil, err
	}
	var response struct {
		Hits struct {
			Hits []struct {
				ID int `json:"_id,string"`
			}
		}
	}
	if err := json.Unmarshal([]byte(text), &response); err != nil {
		return nil, err
	}
	keys := []int{}
	for _, hit := range response.Hits.Hits {
		keys = append(keys, hit.ID)
	}
	slices.Sort(keys)
	return keys, nil
}

// A qdrantEngine is a process that runs one filter at a time.
type qdrantEngine struct {
	mu      sync.Mutex
	filters io.Writer
	results *json.Decoder
}

func startQdrantEngine(t *testing.T, isTyped bool, documents map[int]object) *qdrantEngine {
	python := os.Getenv("REMIT_TEST_SEARCH_PYTHON")
	if python == "" {
		t.Skip("make test-search runs this test")
	}
	command := exec.Command(python, "-B", "testdata/search/select_points.py", memoryDir(t))
	command.Stderr = os.Stderr
	input, err := command.StdinPipe()
	must(t, err)
	output, err := command.StdoutPipe()
	must(t, err)
	must(t, command.Start())
	t.Cleanup(func() {
		must(t, input.Close())
		must(t, command.Wait())
	})
	types := map[string]string{}
	for _, c := range tableColumns {
		types["metadata."+c.Name] = c.fieldType(isTyped)
	}
	must(t, json.NewEncoder(input).Encode(object{"payloads": documents, "types": types}))
	return &qdrantEngine{filters: input, results: json.NewDecoder(output)}
}

func (*qdrantEngine) name() string { return "qdrant" }

func (q *qdrantEngine) keys(_ context.Context, filter string) ([]int, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if _, err := fmt.Fprintln(q.filters, filter); err != nil {
		return nil, err
	}
	var results [2][]int
	if err := q.results.Decode(&results); err != nil {
		return nil, err
	}
	if !slices.Equal(results[0], results[1]) {
		return nil, fmt.Errorf("selected %v without payload indexes, and %v with them", results[0], results[1])
	}
	return results[0], nil
}
