package admin

import (
	"strconv"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"
)

// collector turns a View into the metrics that have few series. It is "unchecked": what there is depends on the moment.
type collector struct{ v *View }

// Describe implements prometheus.Collector.
func (collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c collector) Collect(ch chan<- prometheus.Metric) {
	v, e := c.v, emitter{ch: ch}
	e.broker(v)
	e.storage(&v.Storage)
	e.delays(v)
	e.latency(v)
	e.cleaner(&v.Cleaner)
	e.network(v)
	e.quorum(v)
	e.losses(v)
	e.reassignments(v.Moves)
	e.risks(v)
	e.transactions(v)
	e.omissions(v)
	e.unread(&v.Unread)
	e.rebalances(&v.Rebalances)
	e.producers(&v.Producers)
	e.drops(&v.Signs)
	e.shareGroups(v)
	for i := range v.Links {
		e.link(&v.Links[i])
	}
	e.archive(v.Archive, &v.ArchiveWork)
	e.tier(v.ArchiveWork.Tier)
	e.replicaManager(v)
}

// emitter writes single values. Help texts are constant per name.
type emitter struct{ ch chan<- prometheus.Metric }

func (e emitter) put(kind prometheus.ValueType, name, help string, value float64, labels ...string) {
	var names, values []string
	for i := 0; i+1 < len(labels); i += 2 {
		names, values = append(names, labels[i]), append(values, label(labels[i+1]))
	}
	e.ch <- prometheus.MustNewConstMetric(prometheus.NewDesc(name, help, names, nil), kind, value, values...)
}

// label is s as the value of a label: strangers choose the names of groups and
// clients, and Prometheus takes nothing but UTF-8. Different names stay different.
func label(s string) string {
	if needsQuotes(s) {
		return strconv.Quote(s)
	}
	return s
}

// needsQuotes is true of what is not UTF-8, and of a name that reads like the label of another.
func needsQuotes(s string) bool {
	for utf8.ValidString(s) {
		inner, err := strconv.Unquote(s)
		if err != nil || strconv.Quote(inner) != s {
			return false
		}
		s = inner
	}
	return true
}

func (e emitter) gauge(name, help string, value float64, labels ...string) {
	e.put(prometheus.GaugeValue, name, help, value, labels...)
}

func (e emitter) counter(name, help string, value float64, labels ...string) {
	e.put(prometheus.CounterValue, name, help, value, labels...)
}

func number(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func (e emitter) broker(v *View) {
	e.gauge("holdfast_info", "Version and identity of this broker; always 1.", 1,
		"version", v.Version, "cluster_id", v.ClusterID, "broker", strconv.Itoa(int(v.Broker)))
	e.gauge("holdfast_start_time_seconds", "When this broker started, in seconds since 1970.", float64(v.Started.Unix()))
	e.gauge("holdfast_ready", "1 if every readiness check passes.", number(v.Ready()))
	e.findings(v)
	for _, r := range v.Requests {
		e.counter("holdfast_requests_total", "Requests by API.", float64(r.Total), "api", r.API)
		e.counter("holdfast_request_failures_total", "Requests that were malformed, of an unsupported version, or refused as a whole, by API. Errors inside a reply are not counted.", float64(r.Failed), "api", r.API)
	}
	const logins = "Logins of clients by result. Expired ones were not renewed in time, and their connections were closed."
	e.counter("holdfast_logins_total", logins, float64(v.Logins.Succeeded), "result", "succeeded")
	e.counter("holdfast_logins_total", logins, float64(v.Logins.Failed), "result", "failed")
	e.counter("holdfast_logins_total", logins, float64(v.Logins.Expired), "result", "expired")
	for _, q := range v.QuotaWaits {
		e.counter("holdfast_quota_wait_seconds_total",
			"For how long clients had to wait because they exceeded a quota, summed over connections.",
			q.Waited.Seconds(), "quota", q.Quota)
	}
	e.counter("holdfast_fetch_unheard_changes_total",
		"Changes of partitions that a fetch session found late, because it was not told of them. Any is a fault in the broker.",
		float64(v.UnheardChanges))
	e.gauge("holdfast_fetch_sessions", "Fetch sessions that consumers have with this broker.", float64(v.FetchSessions))
	e.counter("holdfast_fetch_sessions_refused_total", "Fetches of consumers that found no room for their session. "+
		"Without one, each fetch names all its partitions and costs more CPU.", float64(v.FetchSessionsRefused))
	e.counter("holdfast_replica_pushed_bytes_total", "Bytes of records that leaders have pushed to this broker. It has fetched the others.",
		float64(v.PushedBytes))
	e.counter("holdfast_weak_acks_total", "Produce requests that asked for less than acks=all.", float64(v.WeakAcks.Zero), "acks", "0")
	e.counter("holdfast_weak_acks_total", "Produce requests that asked for less than acks=all.", float64(v.WeakAcks.One), "acks", "1")
	for _, w := range v.WeakClients {
		e.counter("holdfast_weak_acks_client_batches_total", "Batches that asked for less than acks=all, by client.", float64(w.Batches),
			"topic", w.Topic, "client_id", w.ClientID, "acks", strconv.Itoa(int(w.Acks)))
	}
	e.counter("holdfast_audit_lines_total", "Lines written to the audit log.", float64(v.Audit.Written))
	e.counter("holdfast_audit_lost_events_total", "Events that could not be written to the audit log.", float64(v.Audit.Lost))
	e.gauge("kafka_broker_info", "This broker; always 1.", 1, "id", strconv.Itoa(int(v.Broker)), "address", v.Address)
	e.gauge("holdfast_cluster_members", "Registered brokers and controllers, also those that are down.", float64(len(v.Members)))
	e.gauge("kafka_brokers", "Brokers in the cluster.", float64(v.Brokers))
}

func (e emitter) storage(s *Storage) {
	e.gauge("holdfast_storage_failed", "1 after a failed write or sync: nothing is acknowledged until a restart.", number(s.Failed))
	e.gauge("holdfast_storage_full", "1 while writes are refused because free space is below the reserve.", number(s.Full))
	e.gauge("holdfast_storage_free_bytes", "Free bytes of the data directory's file system.", float64(s.Free))
	e.gauge("holdfast_storage_size_bytes", "Size of the data directory's file system, without the blocks reserved for root.",
		float64(s.Total))
	e.counter("holdfast_flush_rounds_total", "Group commits.", float64(s.FlushRounds))
	e.counter("holdfast_flushed_bytes_total", "Bytes made durable by group commits.", float64(s.FlushedBytes))
	e.counter("holdfast_flush_seconds_total", "Seconds spent in group commits.", s.FlushSeconds)
	e.counter("holdfast_direct_syncs_total", "Segments synced by group commits without the journal.", float64(s.BulkSyncs))
	e.counter("holdfast_checkpoints_total", "Log checkpoints.", float64(s.Checkpoints))
	e.counter("holdfast_checkpoint_failures_total", "Log checkpoints that failed and were retried.", float64(s.CheckpointsFailed))
	e.counter("holdfast_no_descriptor_total", "Times that a group commit waited for a file descriptor.", float64(s.NoDescriptor))
	e.counter("holdfast_scrubbed_bytes_total", "Bytes of closed segments that were compared with their checksums.", float64(s.ScrubbedBytes))
	if s.Unchecked != nil {
		e.gauge("holdfast_scrub_age_seconds", "The longest time for which a closed segment may not have been compared with its checksums. "+
			"Absent while that is not known.", s.Unchecked.Seconds())
	}
	e.gauge("holdfast_corrupt_segments", "Segments with corrupt data that is not repaired yet.", float64(s.CorruptSegments))
	e.gauge("holdfast_unopened_partitions", "Replicas whose logs cannot be opened. They have no series of their own.", float64(s.Unopened))
	e.gauge("holdfast_stray_directories", "Partition directories of topics that the metadata does not know; they are kept.", float64(s.Strays))
	e.gauge("holdfast_journal_used_bytes", "Bytes of the journal that are not covered by a checkpoint yet.", float64(s.JournalUsed))
	e.gauge("holdfast_journal_size_bytes", "Size of the journal.", float64(s.JournalSize))
	e.gauge("kafka_log_logmanager_offlinelogdirectorycount", "Data directories that have stopped.", number(s.Failed))
}

func (e emitter) network(v *View) {
	n := &v.Network
	e.gauge("holdfast_connections", "Open client connections.", float64(n.Open))
	e.gauge("holdfast_connections_max", "The limit of open connections: max.connections, or less if open files are short.",
		float64(n.Limit))
	e.counter("holdfast_connections_accepted_total", "Connections accepted.", float64(n.Accepted))
	e.counter("holdfast_connections_refused_total", "Connections refused because of a limit.", float64(n.Refused))
	e.counter("holdfast_connections_closed_total", "Connections closed by a time limit.", float64(n.ClosedIdle), "reason", "idle")
	e.counter("holdfast_connections_closed_total", "Connections closed by a time limit.", float64(n.ClosedSlow), "reason", "slow")
	e.counter("holdfast_bad_frames_total", "Connections closed because of an invalid frame.", float64(n.BadFrames))
	e.counter("holdfast_received_bytes_total", "Bytes of requests.", float64(n.BytesIn))
	e.counter("holdfast_sent_bytes_total", "Bytes of replies.", float64(n.BytesOut))
	e.counter("holdfast_tls_handshakes_total", "TLS handshakes of clients.", float64(n.Handshakes), "result", "done")
	e.counter("holdfast_tls_handshakes_total", "TLS handshakes of clients.", float64(n.HandshakesFailed), "result", "failed")
	for _, c := range v.Certificates {
		e.gauge("holdfast_certificate_expiry_time_seconds",
			"When a listener's chain of certificates or an authority of its clients ends, in seconds since 1970.",
			float64(c.Expires.Unix()), "listener", c.Listener)
	}
	e.gauge("kafka_server_socket_server_metrics_connection_count", "Open client connections.", float64(n.Open), "listener", "PLAINTEXT")
}

func (e emitter) quorum(v *View) {
	q := &v.Quorum
	e.gauge("kafka_controller_kafkacontroller_activecontrollercount", "1 on the active controller.", number(q.IsLeader))
	e.gauge("kafka_controller_kafkacontroller_offlinepartitionscount", "Partitions without a leader, reported by the active controller; 0 on other brokers.", float64(len(v.Leaderless)))
	e.counter("kafka_controller_controllerstats_uncleanleaderelections_total", "Unclean elections; they never happen automatically.", 0)
	e.gauge("kafka_server_raftmetrics_current_leader", "Node id of the active controller.", float64(q.Leader))
	e.gauge("kafka_server_raftmetrics_current_vote", "Node id that this broker voted for in the current term; -1: none.", float64(q.Vote))
	e.gauge("kafka_server_raftmetrics_current_epoch", "Term of the metadata quorum.", float64(q.Term))
	e.gauge("kafka_server_raftmetrics_high_watermark", "Committed end of the metadata log.", float64(q.HighWatermark))
	e.gauge("kafka_server_raftmetrics_log_end_offset", "End of the metadata log.", float64(q.LogEnd))
	state := "follower"
	if q.IsLeader {
		state = "leader"
	}
	e.gauge("kafka_server_raftmetrics_current_state", "State in the metadata quorum.", 1, "current_state", state)
}

// omissions say that series are left out.
func (e emitter) omissions(v *View) {
	e.gauge("holdfast_group_positions_hidden", "Committed offsets that are not shown because there are too many.", float64(v.GroupsHidden))
	e.gauge("holdfast_partitions_summed", "Replicas whose series are summed by topic or left out, because there are more than "+
		"admin.metrics.partitions.max; otherwise 0.", number(v.isCondensed())*float64(len(v.Partitions)))
}

func (e emitter) replicaManager(v *View) {
	var leaders, under, underMin, atMin float64
	for i := range v.Partitions {
		p := &v.Partitions[i]
		if !p.Leading {
			continue
		}
		leaders++
		under += number(p.isUnderReplicated())
		underMin += number(p.InSync < p.MinISR)
		atMin += number(p.InSync == p.MinISR)
	}
	e.gauge("kafka_server_replicamanager_leadercount", "Partitions led here.", leaders)
	e.gauge("kafka_server_replicamanager_partitioncount", "Partitions hosted here.", float64(len(v.Partitions)))
	e.gauge("kafka_server_replicamanager_underreplicatedpartitions",
		"Partitions led here with a replica out of sync, other than the target of a reassignment.", under)
	e.gauge("kafka_server_replicamanager_underminisrpartitioncount", "Partitions led here that refuse writes.", underMin)
	e.counter("kafka_server_replicamanager_isrshrinks_total", "ISR shrinks of partitions led here, also for a controlled shutdown.",
		float64(v.ISRShrinks))
	e.counter("kafka_server_replicamanager_isrexpands_total", "ISR expansions of partitions led here.", float64(v.ISRExpansions))
	e.gauge("kafka_server_replicamanager_atminisrpartitioncount", "Partitions led here at min.insync.replicas.", atMin)
	e.gauge("kafka_server_replicamanager_offlinereplicacount", "Replicas on a stopped directory.", number(v.Storage.Failed)*float64(len(v.Partitions)))
}
