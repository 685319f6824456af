package cli_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// If the leader does not return a partition's end offset, the lag is shown as unknown, not as 0 or as a deleted
// partition.
func TestGroupList_ALagWithoutAnEndIsUnknown(t *testing.T) {
	t.Parallel()
	for _, fault := range []string{"silence", "error"} {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			c, addr := fake(t, "t")
			hf(t, "a\nb\nc\n", "produce", "t", "-p", "0", "-b", addr).want(t, 0)
			hf(t, "", "consume", "t", "-g", "g", "-n", "1", "-b", addr).want(t, 0)
			hf(t, "", "group", "list", "-O", "json", "-b", addr).want(t, 0, `"lag": 2`)
			c.ControlKey(kmsg.ListOffsets.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
				c.KeepControl()
				if fault == "silence" {
					return nil, nil, true
				}
				answer := request.ResponseKind().(*kmsg.ListOffsetsResponse)
				answer.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "t",
					Partitions: []kmsg.ListOffsetsResponseTopicPartition{{ErrorCode: kerr.UnknownServerError.Code}}}}
				return answer, nil, true
			})
			why := map[string]string{"silence": "does not answer in time", "error": "UNKNOWN_SERVER_ERROR"}[fault]
			listed := hf(t, "", "group", "list", "-b", addr).want(t, 0, "the lag of g is unknown: partition t-0: ", why)
			if !regexp.MustCompile(`(?m)^g +Empty +\?$`).MatchString(listed.out) {
				t.Errorf("%s", listed.out)
			}
			if fault == "silence" {
				return // the other commands would hit the same long timeout
			}
			hf(t, "", "group", "list", "-O", "json", "-b", addr).want(t, 0, `"lag": -1`)
			r := hf(t, "", "group", "describe", "g", "-b", addr).want(t, 11, "Lag:             unknown\n", "UNKNOWN_SERVER_ERROR",
				"warning: the lag of 1 of 1 group is unknown")
			if strings.Contains(r.out, "no longer exists") {
				t.Errorf("%s", r.out)
			}
		})
	}
}
