package remit

import (
	"regexp"
	"strings"
)

// MappingStale means that no relay of a mapping has made progress within its lag bound, so remit may lack revocations. An
// [Authorizer] with that mapping's database is exempt, and so is a read with [FreshMapping].
const MappingStale = "MAPPING_STALE"

const (
	freshMappingHeader = "remit-fresh-mapping"
	unnamedMapping     = "."
)

var mappingName = regexp.MustCompile(`^[a-z0-9_-]{1,63}$`)

// FreshMapping says that the caller has just run a mapping's freshness query, so the read does not fail with [MappingStale] for that
// mapping. Pass its name, "." if it has none, or the result of [Authorizer.FreshMapping]. An empty name has no effect.
func FreshMapping(name string) QuestionOption {
	return func(o *questionOptions) { o.freshMapping = name }
}

// validateFreshMapping comes before a call, because gRPC would not send some values, which looks like nodes that fail.
func validateFreshMapping(value string) *Error {
	for name := range strings.SplitSeq(value, ",") {
		if name != unnamedMapping && !mappingName.MatchString(name) {
			return invalidArgument("INVALID_SETTING",
				`invalid FreshMapping %q: expected a mapping's name, "." for the mapping without one, or several of these with commas`, value)
		}
	}
	return nil
}
