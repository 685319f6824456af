package serve

import (
	"context"
	"fmt"
	"time"

	"holdfast/internal/cli/command"
	"holdfast/internal/platform/clock"
)

// readyPause is the interval at which the compat image checks whether its broker is ready.
const readyPause = 20 * time.Millisecond

// readyLines imitate the Kafka log lines that Testcontainers and start scripts wait for.
const readyLines = `ready, in Kafka's words for those who wait for them: ` +
	`[BrokerLifecycleManager id=%[1]d] Transitioning from RECOVERY to RUNNING
ready, in Kafka's words for those who wait for them: [KafkaServer id=%[1]d] started (kafka.server.KafkaServer)
ready, in Kafka's words for those who wait for them: [KafkaRaftServer nodeId=%[1]d] Kafka Server started (kafka.server.KafkaRaftServer)
`

// printReadyLines prints readyLines once /readyz passes. Any earlier, a test would write to a broker that still
// rejects requests.
func (a *app) printReadyLines(ctx context.Context, running command.Running) {
	for !running.Ready() {
		if !clock.Wait(ctx, a.Streams.Clock, readyPause, nil) {
			return
		}
	}
	fmt.Fprintf(a.Streams.Out, readyLines, running.ID())
}
