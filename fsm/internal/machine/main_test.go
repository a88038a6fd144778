package machine_test

import (
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/testsize"
)

func TestMain(m *testing.M) { testsize.RunWithHeadroom(m, 128) }
