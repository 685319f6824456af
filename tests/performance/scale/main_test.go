//go:build rig

package scale_test

import (
	"os"
	"testing"

	"holdfast/tests/harness/rig"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }
