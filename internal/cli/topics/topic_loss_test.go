package topics

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/plan"
	"holdfast/internal/protocol/wire"
)

func TestExpiryText_SaysHowFarAnEstimateBySizeCanBeOff(t *testing.T) {
	got := ExpiryText("t", plan.Expiry{Records: 5, Most: 10,
		Unread: []plan.Unread{{Group: "far", Records: 4, Most: 9}, {Group: "near", Most: 3}}})
	const want = "about 5 existing records of t (up to 10 if the oldest are the smallest, " +
		"4 or up to 9 unread by group far, up to 3 unread by group near)"
	if got != want {
		t.Errorf("got %s", got)
	}
}

func TestRecover_ReportsNoLossIfEveryRecordSurvived(t *testing.T) {
	r := missingRecords{Executed: true, Missing: "evicted offsets 0 to 999; " + archivecall.NoneGivenUp, kind: wire.MissingEvictedKept}
	if got := r.text(); strings.Contains(got, "continues without") || !strings.Contains(got, archivecall.NoneGivenUp) {
		t.Errorf("got %s", got)
	}
}

func TestMissingKind_ReadsTheMessageOnlyOfAnOlderBroker(t *testing.T) {
	for _, x := range []struct {
		sent    int8
		message string
		want    int8
	}{
		{wire.MissingLocal, "offsets 0 to 9 (/evicted offsets/0.log is corrupt)", wire.MissingLocal},
		{wire.MissingEvicted, "in other words", wire.MissingEvicted},
		{wire.MissingEvictedKept, "in other words", wire.MissingEvictedKept},
		{0, "offsets 0 to 9", wire.MissingLocal},
		{0, "evicted offsets 0 to 999", wire.MissingEvicted},
		{0, "evicted offsets 0 to 999; none of these evicted records had to be given up", wire.MissingEvictedKept},
	} {
		sent := wire.NewElectLeadersResponse()
		sent.Missing = x.sent
		reply := &kmsg.ElectLeadersResponse{Version: 2}
		if err := reply.ReadFrom(sent.Append(nil, 2)); err != nil {
			t.Fatal(err)
		}
		if got := missingKind(reply, x.message); got != x.want {
			t.Errorf("kind for the field %d and the message %q = %d, want %d", x.sent, x.message, got, x.want)
		}
	}
}
