package report

import (
	"slices"

	"holdfast/internal/cluster/brokerfacts"
	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/reach"
	"holdfast/internal/protocol/kafka"
)

// BrokerStatus is what GET /v1/status answers: this broker, and the cluster as
// this broker sees it.
type BrokerStatus struct {
	Broker    kafka.BrokerID `json:"broker"`
	ClusterID string         `json:"cluster_id"`
	Version   string         `json:"version"`
	Ready     bool           `json:"ready"`
	Fenced    bool           `json:"fenced"`
	Checks    []CheckStatus  `json:"checks"`
	Quorum    QuorumStatus   `json:"quorum"`
	Topics    int            `json:"topics,omitempty"`  // of the cluster
	Links     int            `json:"links,omitempty"`   // of the cluster; MirrorsRoute says how they are
	Archive   bool           `json:"archive,omitempty"` // ArchiveRoute has something to say
	Signs     bool           `json:"signs,omitempty"`   // ProducersRoute may have signs from this broker
	Members   []Member       `json:"members,omitempty"` // none while it starts
	brokerfacts.Facts
	// A broker that starts does not tell the rest.
	Started kafka.Timestamp `json:"started_ms,omitempty"`
	Network *NetworkStatus  `json:"network,omitempty"`
}

// BrokenLinks are those of the broker to members that are not fenced.
func (s *BrokerStatus) BrokenLinks() []reach.Link {
	return BrokenToLive(s.Broker, s.BrokerLinks, s.Members)
}

// BrokenToLive leaves out the links to fenced members, which may be down.
func BrokenToLive(self kafka.BrokerID, links []reach.Link, members []Member) []reach.Link {
	return slices.DeleteFunc(slices.Clone(links), func(l reach.Link) bool {
		return !l.State.IsBroken() || !slices.ContainsFunc(members, func(m Member) bool { return m.ID == l.Other(self) && !m.Fenced })
	})
}

// Introduction is who a broker is and whom it knows. It says nothing of health, and costs no look at any partition.
type Introduction struct {
	Broker    kafka.BrokerID `json:"broker"`
	ClusterID string         `json:"cluster_id"`
	Members   []Member       `json:"members,omitempty"` // none while it starts
	// Large: the cluster has too many partitions to ask for all at once. UnsettledRoute says how they are.
	Large bool `json:"large,omitempty"`
	// SCRAM lists the mechanisms that every listener with SCRAM offers.
	SCRAM []string `json:"scram_mechanisms,omitempty"`
}

// NetworkStatus is the open connections of all listeners, and their bytes since the broker's start.
type NetworkStatus struct {
	Connections int64 `json:"connections"`
	BytesIn     int64 `json:"bytes_in"`
	BytesOut    int64 `json:"bytes_out"`
	// RoundTripSeconds is to the nearest other broker; 0: none has answered.
	RoundTripSeconds float64 `json:"round_trip_seconds"`
}

// Findings returns what the broker's checks have found.
func (s *BrokerStatus) Findings() (list []finding.Finding) {
	for _, c := range s.Checks {
		if f := c.Finding(); f.Severity != finding.Safe {
			list = append(list, f)
		}
	}
	return list
}

// Fitness is how far the cluster can count on the broker.
func (s *BrokerStatus) Fitness() healthcheck.Availability {
	return healthcheck.AvailabilityOf(s.Findings())
}

// QuorumStatus is the metadata quorum as this broker sees it.
type QuorumStatus struct {
	Leader kafka.BrokerID `json:"leader"` // -1: none is known
	Term   int64          `json:"term"`
	// Committed and End are of the metadata log here, exclusive.
	Committed kafka.Offset     `json:"committed_end"`
	End       kafka.Offset     `json:"end"`
	Voters    []kafka.BrokerID `json:"voters"`
	// Applied is the end of what this broker answers from.
	Applied kafka.Offset `json:"applied_end,omitempty"`
}

// Member is a broker or a controller that is registered.
type Member struct {
	ID      kafka.BrokerID `json:"id"`
	Address string         `json:"address,omitempty"` // for other brokers; empty: a founder that has not come yet
	Broker  bool           `json:"broker"`            // it holds partitions
	MayVote bool           `json:"may_vote"`
	Fenced  bool           `json:"fenced"`
	Level   int            `json:"newest_feature_level"`
	Rack    string         `json:"rack,omitempty"`
	Stage   string         `json:"stage,omitempty"` // staying, draining or leaving
	Demoted bool           `json:"demoted,omitempty"`
	Hangs   bool           `json:"disk_hangs,omitempty"` // it is fenced, and has said so a moment ago
	// Retains is true if the metadata says that the leaving broker has the files of removed replicas.
	Retains bool `json:"retains,omitempty"`
}
