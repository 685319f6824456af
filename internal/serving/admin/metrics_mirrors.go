package admin

import (
	"time"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/protocol/kafka"
)

// Link is one broker's local view of a mirror link to a source cluster. Its Status lists no topics, and
// Status.Controller is set only on the active controller.
type Link struct {
	mirrorcall.Status
	Work mirrorcall.BrokerStatus
	// Names maps the ids of the topics in Work to their names.
	Names map[kafka.TopicID]string
}

func (e emitter) link(l *Link) {
	e.linkWork(l)
	if w := l.Controller; w != nil {
		e.gauge("holdfast_mirror_late_offsets", "Offsets that the source has beyond where its topics ended at their promotion. "+
			"Only on the active controller.", float64(w.LateOffsets), "link", l.Name)
		listed := len(w.Listed)
		if l.Pattern != "" {
			listed = max(listed, l.Listed, len(l.Omitted))
		}
		e.gauge("holdfast_mirror_left_out", "Topics, partitions and groups that the link cannot follow. Only on the active controller.",
			float64(listed), "link", l.Name)
	}
	if l.Pattern != "" {
		e.gauge("holdfast_mirror_loss_window_seconds", "The replication lag (RPO) of a standby. While that is not known, "+
			"the longest time for which a topic or group has had no complete copy.", l.Exposure().Seconds(), "link", l.Name)
		known := 1.0
		if l.Window == mirrorcall.Never {
			known = 0
		}
		e.gauge("holdfast_mirror_loss_window_known", "1 if the replication lag holds for every topic and group of a standby; 0 if a "+
			"fail-over may lose older records or offsets, too.", known, "link", l.Name)
		e.gauge("holdfast_mirror_loss_window_max_seconds", "The highest healthy replication lag: mirror.window.max.ms.",
			l.WindowMax.Seconds(), "link", l.Name)
	}
}

func (e emitter) linkWork(l *Link) {
	states := map[mirrorcall.State]int{mirrorcall.Checking: 0, mirrorcall.Copying: 0, mirrorcall.Paused: 0, mirrorcall.Diverged: 0}
	causes, lags := map[mirrorsource.Cause]int{}, map[string]int64{}
	skipped, blocked := int64(0), time.Duration(0)
	for _, p := range l.Work.Partitions {
		states[p.State]++
		if p.Problem != nil {
			causes[p.Problem.Cause]++
		}
		if name := l.Names[p.ID]; name != "" && p.SourceEnd != kafka.NoOffset {
			lags[name] += p.Lag()
		}
		skipped, blocked = skipped+p.Skipped, max(blocked, p.Blocked)
	}
	for state, n := range states {
		e.gauge("holdfast_mirror_partitions", "Partitions of mirrors that are led here: checking, copying, paused or diverged.",
			float64(n), "link", l.Name, "state", string(state))
	}
	for cause, n := range causes {
		e.gauge("holdfast_mirror_troubled_partitions", "Partitions of mirrors that are led here and do not copy, by cause.",
			float64(n), "link", l.Name, "cause", string(cause))
	}
	for topic, lag := range lags {
		e.gauge("holdfast_mirror_lag_offsets", "Offsets left to copy in the partitions led here, as of the source's last answer.",
			float64(lag), "link", l.Name, "topic", topic)
	}
	e.counter("holdfast_mirror_copied_bytes_total", "Bytes that this broker has copied from the source.",
		float64(l.Work.Copied), "link", l.Name)
	e.gauge("holdfast_mirror_skipped_offsets", "Offsets that the source deleted before they were copied, in the partitions led here "+
		"since their last election.", float64(skipped), "link", l.Name)
	e.gauge("holdfast_mirror_transaction_wait_seconds", "The longest time for which a partition led here has waited for an open "+
		"transaction at the source.", blocked.Seconds(), "link", l.Name)
}
