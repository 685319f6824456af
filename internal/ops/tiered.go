package ops

import (
	"context"
	"fmt"

	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

// TieredTopics returns what the store has of each tiered topic, by topic id. The result is empty if the cluster does not
// report that in time, or if the user may not describe the cluster.
func TieredTopics(ctx context.Context, a *Conn) map[string]archivecall.TieredTopic {
	ctx, cancel := context.WithTimeout(ctx, DoorAnswerMax)
	defer cancel()
	status, err := report.TieredRoute.Read(ctx, a)
	if err != nil || status.Tier == nil {
		return nil
	}
	byID := map[string]archivecall.TieredTopic{}
	for _, t := range status.Tier.Topics {
		byID[t.ID] = t
	}
	return byID
}

// StoredText formats the size of a tiered topic in the store, or returns "?" if the size is not known.
func StoredText(t archivecall.TieredTopic) string {
	if t.Attached > 0 {
		return "?"
	}
	return units.Size(t.StoredBytes)
}

// DownloadText says how much the brokers download to serve so many evicted offsets of a topic. It returns "" for none.
func DownloadText(ctx context.Context, a *Conn, topic [16]byte, offsets int64) string {
	if offsets == 0 {
		return ""
	}
	if bytes := TieredTopics(ctx, a)[kafka.UUID(topic).String()].BytesOf(offsets); bytes > 0 {
		return fmt.Sprintf("about %s (%s) from the store", units.Size(bytes), units.Plural(offsets, "evicted record"))
	}
	return fmt.Sprintf("about %s from the store", units.Plural(offsets, "evicted record"))
}
