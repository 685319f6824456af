package streamstopology_test

import (
	"testing"

	"holdfast/internal/coordinator/group"
	"holdfast/internal/coordinator/streamstopology"
)

// The key of the record has a group id of up to 32 KiB.
func TestMaxBytes_FitsEveryBatch(t *testing.T) {
	if streamstopology.MaxBytes > group.LeastBatchBytes/2 {
		t.Errorf("MaxBytes = %d, want at most half of %d", streamstopology.MaxBytes, group.LeastBatchBytes)
	}
}
