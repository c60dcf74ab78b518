package problem

import (
	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/proto/reason"
)

// The errors of list filters.
var (
	TemplateWrong         = reason.New(codes.InvalidArgument, "INVALID_TEMPLATE", "invalid template %q: %s", "template", "problem")
	ConditionUntranslated = reason.New(codes.FailedPrecondition, "CONDITION_NOT_TRANSLATABLE",
		"the condition %q cannot become an exact filter: %s", "condition", "problem")
	FilterTooLarge = reason.New(codes.ResourceExhausted, "FILTER_TOO_LARGE",
		"the filter would exceed the limit of %s %s: narrow it to one tenant with below, or grant on fewer, higher resources", "limit", "unit")
)
