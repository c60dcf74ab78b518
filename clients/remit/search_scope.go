package remit

import (
	"strings"

	"github.com/remit-io/remit/fsm"
)

// A rowScope has the rows that [Below] and [Fixed] select. A stale index finds others too, and the user may be allowed to read them, as
// in another tenant of hers.
type rowScope struct {
	below string // without a slash at the end, so the root is empty
	fixed map[string]string
}

func newRowScope(o *questionOptions) (*rowScope, *Error) {
	fixed, invalid := fixedColumns(o.fixed)
	if invalid != nil {
		return nil, invalid
	}
	return &rowScope{below: strings.TrimSuffix(o.below, "/"), fixed: fixed}, nil
}

func (s *rowScope) contains(resource string, row fsm.Row) bool {
	for column, wanted := range s.fixed {
		if text, isSet := row[column]; !isSet || text != wanted {
			return false
		}
	}
	return strings.HasPrefix(resource+"/", s.below+"/")
}
