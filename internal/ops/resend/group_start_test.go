package resend

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

// A share group whose start offset is beyond the log end would skip resent records. Only log truncation can cause
// that state; no request does.
func TestOutset_AStartIsHeldAgainstTheEnd(t *testing.T) {
	o := groupStart{isFromEarliest: true, starts: kadm.ShareOffsets{"jobs": {0: {StartOffset: 5}}}}
	for end, want := range map[int64]Reason{4: WouldSkip, 5: "", 6: ""} {
		got := o.obstacleAt(topicPartition{"jobs", 0}, kadm.ListedOffsets{"jobs": {0: {Offset: end}}})
		if (got == nil) != (want == "") || got != nil && got.reason != want {
			t.Errorf("with the end at %d: %+v", end, got)
		}
	}
	if got := o.obstacleAt(topicPartition{"jobs", 0}, nil); got == nil || got.reason != Refused {
		t.Errorf("without an end: %+v", got)
	}
}
