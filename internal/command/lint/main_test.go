package lint_test

import (
	"testing"

	"github.com/remit-io/remit/internal/testing/clitest"
)

func TestMain(m *testing.M) { clitest.Main(m) }
