package project

import (
	"cmp"
	"fmt"

	"github.com/remit-io/remit/fsm/internal/base"
)

// RateLimits limit the calls per minute of an API key, by class of call. A key's limits override its organisation's, and those override the
// cluster's. 0 inherits the limit; a class that has none anywhere is unlimited.
type RateLimits struct {
	Checks     int32 `msgpack:"checks,omitempty"`
	Management int32 `msgpack:"management,omitempty"`
	Bulk       int32 `msgpack:"bulk,omitempty"`
}

// Unlimited stands for no limit, whatever the cluster or the organisation has.
const Unlimited = -1

// ValidateRateLimits fails if a limit is out of range.
func ValidateRateLimits(l RateLimits) *Error {
	for _, n := range []int32{l.Checks, l.Management, l.Bulk} {
		if n < Unlimited || n > base.MaxRateLimit {
			return base.RateLimitWrong.With(n, base.MaxRateLimit)
		}
	}
	return nil
}

// InheritRateLimits fills in the unset limits from other.
func InheritRateLimits(l RateLimits, other RateLimits) RateLimits {
	return RateLimits{cmp.Or(l.Checks, other.Checks), cmp.Or(l.Management, other.Management), cmp.Or(l.Bulk, other.Bulk)}
}

// RateLimitsRecord returns the limits as a snapshot stores them: nil if none is set.
func RateLimitsRecord(l RateLimits) *RateLimits {
	if l == (RateLimits{}) {
		return nil
	}
	return &l
}

// LoadRateLimits returns the rate limits of a record, which may have none.
func LoadRateLimits(level uint32, r *RateLimits) (RateLimits, error) {
	if r == nil {
		return RateLimits{}, nil
	}
	if level < base.LevelOfRateLimits {
		return RateLimits{}, fmt.Errorf("level %d does not support rate limits", level)
	}
	if err := ValidateRateLimits(*r); err != nil {
		return RateLimits{}, err
	}
	return *r, nil
}
