package serve

import (
	"testing"

	"github.com/remit-io/remit/internal/cli"
)

func TestHoldVariableIsRejected(t *testing.T) {
	for variable, isRejected := range map[string]bool{"REMIT_HOLD=true": true, "REMIT_HOLD=1": true, "REMIT_HOLD=false": false, "REMIT_HOLD=": false} {
		err := rejectHoldVariable(cli.WithEnvironment(t.Context(), []string{variable}))
		if (err != nil) != isRejected {
			t.Errorf("%s: got %v", variable, err)
		}
	}
}
