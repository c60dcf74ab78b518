package main

import (
	"testing"

	"github.com/remit-io/remit/scripts/framework/mutant"
	"github.com/remit-io/remit/scripts/framework/script"
)

func TestMistakesFitTheCode(t *testing.T) {
	if err := mutant.Fit("../../..", mistakeEdits()...); err != nil {
		t.Error(err)
	}
	for _, m := range mistakes {
		if _, err := script.Choose("fault", m.faults, faults, faultName); err != nil {
			t.Errorf("%s: %v", m.guarantee, err)
		}
	}
}
