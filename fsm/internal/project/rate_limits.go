package project

import (
	"cmp"
	"fmt"

	"github.com/remit-io/remit/fsm/internal/base"
)

// RateLimits say how many calls an API key may make in a minute, by the class of the call. Those of a key
// go before those of its organisation, and these before the cluster's. 0 leaves a class to the next of them;
// without any, it has no limit.
type RateLimits struct {
	Checks     int32 `msgpack:"checks,omitempty"`
	Management int32 `msgpack:"management,omitempty"`
	Bulk       int32 `msgpack:"bulk,omitempty"`
}

// Unlimited stands for no limit, whatever the cluster or the organisation has.
const Unlimited = -1

func ValidateRateLimits(l RateLimits) *Error {
	for _, n := range []int32{l.Checks, l.Management, l.Bulk} {
		if n < Unlimited || n > base.MaxRateLimit {
			return base.RateLimitWrong.With(n, base.MaxRateLimit)
		}
	}
	return nil
}

// InheritRateLimits fills in what the limits leave to others.
func InheritRateLimits(l RateLimits, other RateLimits) RateLimits {
	return RateLimits{cmp.Or(l.Checks, other.Checks), cmp.Or(l.Management, other.Management), cmp.Or(l.Bulk, other.Bulk)}
}

// RateLimitsRecord returns what a snapshot stores: nothing where nothing was set.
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
