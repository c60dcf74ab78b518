package remit

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"strings"

	"google.golang.org/grpc/codes"
)

// A freshnessAnswer is a validated row of the SQL function freshness.
type freshnessAnswer struct {
	token                     string // empty only while revoking, as before the first load
	scope                     string
	horizon                   map[string]any
	pending, revoking, recent bool
	staleSeconds              float64 // the highest possible age of a missing revocation
	coversAllUsers            bool
	mapping                   string // its value for FreshMapping
}

// unbounded is the staleSeconds of a result that states none.
const unbounded = math.MaxFloat64

// parseFreshness accepts only an explicit answer. The function of mapping format 1 returns NULLs if its tables are empty.
func parseFreshness(result string) (freshnessAnswer, error) {
	row := decodeObject(result)
	if row == nil {
		return freshnessAnswer{}, invalidFreshness("row", result)
	}
	revoking, hasRevoking := row["revoking"].(bool)
	pending, hasPending := row["pending"].(bool)
	recent, hasRecent := row["recent"].(bool)
	scope, _ := row["scope"].(string)
	horizon, hasHorizon := row["horizon"].(string)
	tokenValue, hasToken := row["token"]
	token, _ := tokenValue.(string)
	awaitsFirstLoad := revoking && hasToken && tokenValue == nil

	switch {
	case !hasRevoking:
		return freshnessAnswer{}, invalidFreshness("revoking", result)
	case !hasPending:
		return freshnessAnswer{}, invalidFreshness("pending", result)
	case !hasRecent:
		return freshnessAnswer{}, invalidFreshness("recent", result)
	case !strings.HasPrefix(scope, "/"):
		return freshnessAnswer{}, invalidFreshness("scope", result)
	case !hasHorizon:
		return freshnessAnswer{}, invalidFreshness("horizon", result)
	case token == "" && !awaitsFirstLoad:
		return freshnessAnswer{}, invalidFreshness("token", result)
	}
	f := freshnessAnswer{token: token, scope: scope, pending: pending, revoking: revoking, recent: recent, staleSeconds: unbounded}
	f.horizon = decodeObject(horizon) // after a malformed one, the next query takes a later snapshot, which covers more
	_, isPartial := f.horizon["partial"]
	f.coversAllUsers = f.horizon != nil && !isPartial
	delete(f.horizon, "partial")
	f.mapping = unnamedMapping
	if name, isNamed := f.horizon["mapping"]; isNamed {
		f.mapping, _ = name.(string)
		if !mappingName.MatchString(f.mapping) {
			return freshnessAnswer{}, invalidFreshness("mapping", result)
		}
		delete(f.horizon, "mapping") // which the function of a mapping without a name would echo
	}
	seconds, isNumber := f.horizon["stale_seconds"].(float64)
	hasAge := isNumber && seconds >= 0
	if hasAge && revoking && token != "" {
		f.staleSeconds = seconds
	}
	return f, nil
}

// decodeObject returns nil unless a text is a JSON object. Decoding into a map, unlike into any, would use reflection.
func decodeObject(text string) map[string]any {
	var value any
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		return nil
	}
	object, _ := value.(map[string]any)
	return object
}

func invalidFreshness(part, result string) *Error {
	message := fmt.Sprintf("the database's freshness function returned no valid %q (got %s): remit's tables may be empty, "+
		"as after a schema-only copy; run remit sync init --mapping FILE, and then remit sync status", part, cmp.Or(result, "NULL"))
	return &Error{Code: codes.Unavailable, Reason: FreshnessUnknown, Message: message}
}
