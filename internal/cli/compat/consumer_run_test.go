package compat

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestSilence_NamesAGroupThatWasNotJoined(t *testing.T) {
	client, err := kgo.NewClient(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"),
		kgo.Dialer(func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("no broker") }))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for _, isMember := range []bool{true, false} {
		c := &consumerRun{client: client, plan: &consumerPlan{isMember: isMember}}
		if got := c.noRecordsError().Error(); strings.Contains(got, "not joined its group yet") != isMember {
			t.Errorf("member %t: %s", isMember, got)
		}
	}
}
