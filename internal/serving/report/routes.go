package report

import (
	"holdfast/internal/cluster/loadmeter"
	"holdfast/internal/cluster/reassignment"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/serving/chart"
	"holdfast/internal/serving/drop"
	"holdfast/internal/serving/userstats"
)

// Each member answers these routes from its own state.
var (
	// StatusRoute returns the broker's facts and the results of its self-checks.
	StatusRoute = Route[BrokerStatus]{Path: "/v1/status", isValid: func(s BrokerStatus) bool { return len(s.Checks) > 0 }}
	// RecheckRoute makes the broker probe all its peer links first, which takes up to a second.
	RecheckRoute = StatusRoute.With("?links")
	// IntroductionRoute returns only the ids and the members.
	IntroductionRoute = Route[Introduction]{Path: "/v1/status?brief"}
	// PartitionsRoute returns the broker's replicas. It accepts Selection.Query or TopicsQuery.
	PartitionsRoute = Route[PartitionStatuses]{Path: "/v1/partitions"}
	// RefusingRoute returns only the partitions that the broker leads and that reject writes for a reason not visible in the
	// metadata.
	RefusingRoute = PartitionsRoute.With("?refusing")
	// UnsettledRoute returns the cluster's unhealthy partitions. It accepts UnsettledQuery.
	UnsettledRoute = Route[Unsettled]{Path: "/v1/unsettled"}
	// RisksRoute returns how many broker failures the cluster survives, according to the metadata.
	RisksRoute = Route[risk.Margin]{Path: "/v1/risks"}
	// WeakAcksRoute returns the clients that produce with acks=0 or acks=1. It accepts Selection.Query or TopicsQuery.
	WeakAcksRoute = Route[WeakAckStatus]{Path: "/v1/weak-acks", isValid: func(s WeakAckStatus) bool { return s.Topics != nil }}
	// TrafficRoute returns the broker's traffic counters.
	TrafficRoute = Route[Traffic]{Path: "/v1/traffic", isValid: func(t Traffic) bool { return t.Started != 0 }}
	// TrafficPastRoute also fills in Traffic.Past.
	TrafficPastRoute = TrafficRoute.With("?past")
	// AccessRoute returns the requests that the ACLs would deny.
	AccessRoute = Route[AccessStatus]{Path: "/v1/access"}
	// LossesRoute returns the loss ledger.
	LossesRoute = Route[LossLedger]{Path: "/v1/losses", isValid: func(l LossLedger) bool { return l.Entries != nil }}
	// TransactionsRoute returns the unfinished transactions.
	TransactionsRoute = Route[TransactionStatus]{Path: "/v1/transactions"}
	// ConnectionsRoute returns the open connections. A query such as by=user,address groups them by some ConnectionKeys only.
	// The query user=NAME selects those of one user.
	ConnectionsRoute = Route[ConnectionReport]{Path: "/v1/connections"}
	// UsersRoute returns each user's traffic, connections and logins.
	UsersRoute = Route[userstats.Report]{Path: "/v1/users", isValid: func(r userstats.Report) bool { return !r.Since.IsZero() }}
)

// These routes describe the whole cluster. Any member answers them, and asks the controller or the other brokers.
var (
	// MovesRoute returns the reassignment plan. With the query drain=IDS, decommission=IDS or balance=1, it returns a preview.
	MovesRoute = Route[reassignment.Status]{Path: "/v1/moves"}
	// DeletedRoute returns the topics that can be undeleted. The query topics=0 omits the list of topics.
	DeletedRoute = Route[reassignment.Deletions]{Path: "/v1/deleted"}
	// LoadRoute returns the traffic and disk usage of all brokers. With the query figures=0, it returns only the settings.
	LoadRoute = Route[loadmeter.Status]{Path: "/v1/load"}
	// ProducersRoute returns the producers and their dropped records. It accepts a drop.Filter as its query.
	ProducersRoute = Route[drop.Report]{Path: "/v1/producers"}
	// RefusedRoute returns the clients that the brokers keep refusing, for their protocol version or by the ACLs.
	RefusedRoute = Route[drop.RefusalReport]{Path: "/v1/producers?" + RefusedQuery}
	// MirrorsRoute returns the status of all mirror links. The query link=NAME selects one link.
	MirrorsRoute = Route[mirrorcall.Links]{Path: "/v1/mirrors"}
	// ArchiveRoute returns the status of backups and restores.
	ArchiveRoute = Route[archivecall.Status]{Path: "/v1/archive"}
	// TieredRoute fills in only the field Tier, with all tiered topics. It asks no other broker.
	TieredRoute = ArchiveRoute.With("?" + TieredQuery)
)

// RefusedQuery is the query key of RefusedRoute.
const RefusedQuery = "refused"

// TieredQuery is the query key of TieredRoute.
const TieredQuery = "tiered"

// These routes are served only on the Kafka listener.
var (
	// ConsoleLinkRoute returns a link that opens the console. A Kafka client can already do everything that the link allows,
	// but a client of the admin listener cannot.
	ConsoleLinkRoute = Route[ConsoleLink]{Path: "/v1/console-link"}
	// ChartRoute returns the last hour of a topic or group. It needs a chart.Query.
	ChartRoute = Route[chart.Report]{Path: chart.Route}
)

// Only other members may read these routes.
var (
	// RatesRoute returns the broker's own traffic.
	RatesRoute = Route[*loadmeter.Report]{Path: "rates", isValid: isNotNil[loadmeter.Report]}
	// SpaceRoute returns the broker's disk space.
	SpaceRoute = Route[*reassignment.Disk]{Path: "space", isValid: isNotNil[reassignment.Disk]}
	// SizesRoute also returns the size of every replica.
	SizesRoute = Route[*reassignment.Disk]{Path: "sizes", isValid: isNotNil[reassignment.Disk]}
)

func isNotNil[T any](value *T) bool { return value != nil }
