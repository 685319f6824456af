package resend_test

import (
	"context"

	"holdfast/internal/ops/lag"
	"holdfast/internal/ops/resend"
	"holdfast/internal/ops/sharesettings"
)

func failedCountIsReported(o dlqFixture) {
	conn := o.connect(dialPlainly)
	count := func(ctx context.Context, topic string) *lag.DeadLetterCounts {
		list := []lag.Group{{Group: group, Settings: &sharesettings.Settings{DeadLetterTopic: topic}}}
		resend.AddCounts(ctx, conn, list)
		return list[0].DeadLetterCounts
	}
	ended, cancel := context.WithCancel(o.t.Context())
	cancel()
	if c := count(ended, o.dlq); c == nil || c.Unknown == "" {
		o.t.Errorf("a failed count gives %+v, want unknown counts", c)
	}
	if c := count(o.t.Context(), "absent"); c != nil {
		o.t.Errorf("a topic that does not exist gives %+v, want no counts", c)
	}
}
