package archives

import (
	"strings"
	"testing"
	"time"

	"holdfast/internal/copying/archivecall"
)

func TestStatus_ShowsAScrubsDurationIfItIsKnown(t *testing.T) {
	text := func(took, needed time.Duration) string {
		var p page
		var s archivecall.Status
		s.Reading, s.Tier = &archivecall.ReadBackStatus{ScrubTook: took}, &archivecall.TierStatus{ScrubTime: needed}
		writeScrubStatus(&p, s.Reading, false)
		writeTier(&p, s, false)
		return p.String()
	}
	for _, line := range []string{"The last scrub took 1s.\n",
		"Each scrub downloads these topics in full, which takes at least 5h. To scrub less often, raise archive.scrub.interval.ms.\n"} {
		if got := text(time.Millisecond, 5*time.Hour); !strings.Contains(got, line) {
			t.Errorf("the status lacks %q:\n%s", line, got)
		}
	}
	if got := text(0, 0); strings.Contains(got, " scrub ") {
		t.Errorf("the status has a duration that is not known:\n%s", got)
	}
}
