package role_test

import (
	"testing"

	"github.com/remit-io/remit/cmd/remit/internal/testing/clitest"
)

func TestMain(m *testing.M) { clitest.Main(m) }
