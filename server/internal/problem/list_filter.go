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
		"the filter would exceed the limit of %s %s: "+smallerFilter, "limit", "unit")
	FilterTooExpensive = reason.New(codes.ResourceExhausted, "READ_TOO_EXPENSIVE", "the filter would take too long to compute: "+smallerFilter)
	FixedColumnWrong   = reason.New(codes.InvalidArgument, "INVALID_FIXED_COLUMN", "cannot fix the column %q to %q: %s", "column", "value", "problem")
	MaxValuesWrong     = reason.New(codes.InvalidArgument, "INVALID_MAX_VALUES", "invalid max_values %s: expected a positive number, or 0 for no cap", "value")

	SearchIndexWrong    = reason.New(codes.InvalidArgument, "INVALID_SEARCH_INDEX", "invalid search index: %s", "problem")
	FilterInexpressible = reason.New(codes.FailedPrecondition, "FILTER_NOT_EXPRESSIBLE", "%s cannot express this filter exactly: %s", "store", "problem")
)

const smallerFilter = "it names each resource on which the principal has a grant, or inherits one through links. " +
	"Narrow it with below or fixed_columns, or set max_values and check rows as you read them, as the SDKs' page helpers do"
