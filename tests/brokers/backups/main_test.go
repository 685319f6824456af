package backups_test

import (
	"testing"

	"holdfast/tests/harness/brokertest"
)

func TestMain(m *testing.M) { brokertest.Main(m) }
