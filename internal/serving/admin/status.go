package admin

import (
	"context"
	"encoding/json"
	"net/http"

	"holdfast/internal/cluster/brokerfacts"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

// orIntroduction answers IntroductionRoute, and leaves every other question to whole.
func orIntroduction(brief func() View, whole http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !r.URL.Query().Has("brief") {
			whole(w, r)
			return
		}
		v := brief()
		answer(w, report.Introduction{Broker: v.Broker, ClusterID: v.ClusterID, Members: v.Members, Large: v.Large, SCRAM: v.SCRAM})
	}
}

// afterRecheck has the links probed first where RecheckRoute is asked for.
func afterRecheck(recheck func(context.Context), next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if recheck != nil && r.URL.Query().Has("links") {
			recheck(r.Context())
		}
		next(w, r)
	}
}

// status answers GET /v1/status.
func status(look func() View) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		v := look()
		s := report.BrokerStatus{Broker: v.Broker, ClusterID: v.ClusterID, Version: v.Version, Ready: v.Ready(), Fenced: v.Fenced,
			Checks: []report.CheckStatus{}}
		for _, c := range v.Checks {
			s.Checks = append(s.Checks, report.CheckStatusOf(c))
		}
		s.Facts, s.Topics, s.Members = v.Facts, v.Topics, v.Members
		s.Links, s.Archive = v.LinkCount, v.Archive != nil
		s.Signs = v.Signs.HasEvidence
		q := v.Quorum
		s.Quorum = report.QuorumStatus{Leader: q.Leader, Term: q.Term, Committed: q.HighWatermark, Applied: q.Applied, End: q.LogEnd,
			Voters: append([]kafka.BrokerID{}, q.Voters...)}
		if d := v.Storage; d.Path != "" {
			s.Started = kafka.Timestamp(v.Started.UnixMilli())
			s.Disk = &brokerfacts.Disk{Path: d.Path, Free: d.Free, Total: d.Total, Reserve: d.Reserve, Full: d.Full, Failed: d.Failed,
				JournalUsed: d.JournalUsed, JournalSize: d.JournalSize, FlushRounds: d.FlushRounds, FlushedBytes: d.FlushedBytes,
				FlushSeconds: d.FlushSeconds, ScrubbedBytes: d.ScrubbedBytes, CorruptSegments: d.CorruptSegments,
				ProbeSeconds: d.Delay.Seconds(), BytesPerSecond: d.Rate, Hangs: d.Hangs}
			if d.Unchecked != nil {
				s.Disk.ScrubAgeSeconds = new(d.Unchecked.Seconds())
			}
			s.Network = &report.NetworkStatus{Connections: v.Network.Open, BytesIn: v.Network.BytesIn, BytesOut: v.Network.BytesOut,
				RoundTripSeconds: v.Network.RoundTrip.Seconds()}
		}
		answer(w, s)
	}
}

func partitionStatuses(v View) report.PartitionStatuses {
	s := report.PartitionStatuses{Broker: v.Broker, DiskFull: v.Storage.Full, Demoted: v.Demoted,
		Partitions: make([]report.PartitionStatus, len(v.Partitions))}
	for i := range v.Partitions {
		s.Partitions[i] = v.Partitions[i].status()
	}
	return s
}

func (p *Partition) status() report.PartitionStatus {
	s := report.PartitionStatus{
		Topic: p.Topic, Index: p.Index, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, Leading: p.Leading,
		Replicas: append([]kafka.BrokerID{}, p.Assigned...), ISR: append([]kafka.BrokerID{}, p.ISR...), MinISR: p.MinISR,
		Arriving: p.Arriving, Planned: p.Planned, Misplaced: p.Misplaced, Directory: p.Directory,
		LogStart: p.LogStart, HighWatermark: p.HighWatermark, Durable: p.Durable, LogEnd: p.LogEnd, LastEpoch: p.LastEpoch, Bytes: p.Bytes,
		LastStable: p.LastStable, Fault: p.Fault, Suspended: p.Suspended, Waiting: p.Waiting, Fetches: p.Fetches, GivenUp: p.GivenUp,
		Electable: p.Electable, PageCache: p.PageCache, Mirror: p.Mirror, Compacted: p.Compacted, Reaped: p.Reaped, Tier: p.Tier,
	}
	if p.Leading && p.Refused != kafka.ErrNone {
		s.Refused, s.RefusesFor, s.FullDisks = p.Refused.String(), p.RefusesFor, p.FullDisks
	}
	if f := p.Forced; f != nil {
		s.Forced = &report.ForcedStatus{LeaderEpoch: f.LeaderEpoch, Cut: f.Cut, At: f.At, Reason: f.Reason}
	}
	for _, f := range p.Followers {
		s.Followers = append(s.Followers, report.FollowerStatus{Broker: f.Broker, FetchEnd: f.FetchEnd, Durable: f.Durable,
			InSync: f.InSync, Joining: f.Joining, LagMillis: f.Lag.Milliseconds()})
	}
	return s
}

func answer(w http.ResponseWriter, value any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(value) // a reader that went away
}
