package node

import (
	"fmt"
	"path"
	"slices"
	"time"

	"holdfast/internal/cluster/brokerfacts"
	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/isr"
	"holdfast/internal/replication/partition"
	"holdfast/internal/security/quota"
	"holdfast/internal/serving/admin"
	"holdfast/internal/serving/drop"
	"holdfast/internal/serving/report"
)

// summary is a picture of the broker for the admin door, without its partitions, groups and transactions.
// Its size does not depend on how many there are. Once there are transactions, it asks each partition for its open ones.
func (n *Node) summary() admin.View {
	if !n.built.Load() {
		return n.viewOfStart()
	}
	image := n.quorum.Image()
	v := n.outline(image)
	v.Checks = n.checks()
	v.Checks = append(v.Checks, n.lossChecks()...)
	v.Checks = append(v.Checks, n.checkTransactions(image)...)
	v.Checks = append(v.Checks, n.rackChecks(image)...)
	if d := n.quorum.Describe(); d.Fork != "" {
		v.Checks = append(v.Checks, finding.MetadataForked.New(d.Fork))
	}
	v.Risks = n.risks(image, v.Quorum)
	n.showReassignments(&v)
	n.showDemotion(image, &v)
	n.showLinks(image, &v)
	v.Facts.Diverged = divergedReplicas(withoutDeleted(n.broker.Partitions()))
	if v.Quorum.IsLeader {
		v.Checks = append(v.Checks, finding.Found(healthcheck.FewerReplicas(image), healthcheck.DeletedReplicas(image))...)
	}
	return v
}

// outline is the part of the picture that takes no lock of a partition.
func (n *Node) outline(image *meta.Image) admin.View {
	id := n.dir.Identity()
	v := admin.View{Broker: id.NodeID, ClusterID: id.ClusterID.String(), Version: n.o.Version, Started: n.started,
		Topics: image.Served().TopicCount(), Brokers: len(image.Hosts()), Access: n.accessStatus,
		Members: n.members(image), Facts: n.facts(), Cluster: n.ClusterFindings()}
	v.Losses = func() report.LossLedger { return lossLedger(image) }
	v.Signs.HasEvidence = n.signs.HasEvidence()
	v.Archive = n.archiver.Summary(image)
	for range image.ClusterLinks() {
		v.LinkCount++
	}
	d := n.quorum.Describe()
	v.Quorum = admin.Quorum{Leader: d.Leader, Vote: d.Vote, Term: int64(d.Term), HighWatermark: d.HighWatermark, LogEnd: d.LogEnd,
		Applied: image.Offset() + 1, IsLeader: d.Leader == id.NodeID}
	for _, x := range d.Voters {
		v.Quorum.Voters = append(v.Quorum.Voters, x.Node)
	}
	n.fillNetwork(&v)
	v.Demoted, v.Network.RoundTrip = image.IsDemoted(id.NodeID), n.life.Delays.RoundTrip()
	n.fillStorage(&v)
	v.Latency = n.latencies
	return v
}

// facts returns what the running broker states about itself. It must take no lock of a partition, because it is also
// called while the disk hangs. The method summary adds the peer links, the diverged replicas and the lag of a
// demoted broker.
func (n *Node) facts() brokerfacts.Facts {
	return brokerfacts.Facts{
		Machine:        n.o.Config.Machine,
		AccessSettings: accessSettings(n.o.Config, n.dir.Identity().ClusterID),
	}
}

// view is the whole picture.
func (n *Node) view() admin.View {
	if !n.built.Load() {
		return n.viewOfStart()
	}
	series := n.coord.ChooseSeries(0) // The checks of the summary then use the same choice.
	v := n.summary()
	image := n.quorum.Image()
	replicas := withoutDeleted(n.broker.Partitions())
	v.Partitions, v.PartitionSeriesMax = make([]admin.Partition, 0, len(replicas)), n.o.Config.MetricsPartitions
	for _, p := range replicas {
		t := image.Served().TopicByID(p.ID().TopicID)
		if t == nil || int(p.ID().Partition) >= len(t.Partitions) {
			continue
		}
		state := t.Partitions[p.ID().Partition]
		shown := n.partition(p, state, image)
		shown.Siblings = len(t.Partitions)
		v.Partitions = append(v.Partitions, shown)
	}
	n.fillRequests(&v)
	n.fillGroups(&v, series)
	n.fillUnread(&v)
	n.fillRebalances(&v)
	v.Producers = admin.Producers(n.broker.ProducerMemory())
	v.Signs.Totals, v.Signs.UnreadPushes = n.signs.Totals(), n.signs.UnreadPushes()
	v.Signs.MissingTopics = len(n.signs.MissingTopics(drop.Filter{}))
	v.Queues = func() admin.ShareMetrics { return n.shareGroupMetrics(series.Shares) }
	n.fillLinks(image, &v)
	v.ArchiveWork = n.archiver.BrokerStatus()
	n.fillTransactions(image, &v)
	n.fillCleaner(&v)
	n.fillAuditStats(&v)
	if v.Quorum.IsLeader {
		v.Leaderless = leaderless(image)
	}
	return v
}

// leaderless lists the partitions of the cluster that have no leader.
func leaderless(image *meta.Image) (list []admin.Partition) {
	for t, p := range image.Unsettled() {
		if p.Leader == kafka.NoBroker && t.Deleted == nil {
			list = append(list, admin.Partition{Topic: t.Name, Index: p.Index, Siblings: len(t.Partitions),
				Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, Replicas: len(p.Replicas), InSync: len(p.ISR),
				Assigned: p.Replicas, ISR: p.ISR, MinISR: p.MinISR, Arriving: healthcheck.Arriving(p.Adding, p.Removing)})
		}
	}
	return list
}

// viewOfStart is the picture of a broker that is not ready yet.
func (n *Node) viewOfStart() admin.View {
	who, reason := n.identity(), "the broker is starting"
	if waits := n.waits.Load(); waits != nil {
		reason = *waits
	}
	return admin.View{Broker: who.Broker, ClusterID: who.Cluster.String(), Version: n.o.Version, Started: n.started,
		Checks: []finding.Finding{finding.NotServing.New(reason)}, Facts: brokerfacts.Facts{Machine: n.o.Config.Machine}}
}

func (n *Node) partition(p *partition.Partition, state meta.Partition, image *meta.Image) admin.Partition {
	d, counts, c := p.Describe(), p.Counts(), p.Config()
	fault := ""
	if d.Err != nil {
		fault = d.Err.Error()
	}
	var forced *admin.Forced
	if f := state.Forced; f != nil {
		forced = &admin.Forced{LeaderEpoch: f.LeaderEpoch, Cut: f.Cut, At: f.At, Reason: f.Reason}
	}
	var givenUp []report.GivenUp
	for _, g := range p.Log().GivenUp() {
		givenUp = append(givenUp, report.GivenUp{From: g.From, To: g.To, At: g.At, Reason: g.Reason})
	}
	// The metadata has a new leader epoch before the replica does. A leader reports no epoch that it has not begun, because a
	// failback takes the epoch as proof that the leader has closed or reopened the topic.
	epoch := state.LeaderEpoch
	if d.Leading {
		epoch = min(epoch, d.Epoch)
	}
	electable, misplaced := state.ELR, []kafka.BrokerID(nil)
	if state.Leader == kafka.NoBroker {
		electable, misplaced = controller.AwaitedReplicas(image, state), controller.MisplacedReplicas(image, state)
	}
	compacted := p.Log().CompactionState()
	return admin.Partition{
		Topic: p.Topic(), Index: p.ID().Partition, Directory: path.Base(p.Log().Dir()), FullDisks: d.FullDisks,
		Leader: state.Leader, LeaderEpoch: epoch, Leading: d.Leading,
		Replicas: len(state.Replicas), InSync: len(state.ISR), Assigned: state.Replicas, ISR: state.ISR, Followers: n.followers(d.Replicas),
		Waiting: d.Waiting, Fetches: d.Fetches, Fault: fault, Suspended: d.Suspended, RefusesFor: d.RefusesFor, MinISR: state.MinISR,
		Electable: electable, Misplaced: misplaced, Refused: d.Refused, Arriving: healthcheck.Arriving(state.Adding, state.Removing),
		Planned: state.Move != meta.NotPlanned, Mirror: d.Mirror, Compacted: compacted.SupersedeEnd, Reaped: compacted.Reaped,
		PageCache: c.Durability == config.DurabilityPageCache, LastStable: min(d.LastStable, d.HighWatermark),
		LogStart: d.LogStart, HighWatermark: d.HighWatermark, Durable: d.Durable, LogEnd: d.LogEnd,
		LastEpoch: p.Log().LastEpoch(), Forced: forced, GivenUp: givenUp, Bytes: p.Log().Size(), Tier: n.tieredPartition(p),
		WeakZero: counts.WeakZero, WeakOne: counts.WeakOne, UnknownProducers: p.Log().ProducerStats().UnknownAccepted,
		In: admin.Flow{Records: counts.RecordsIn, Bytes: counts.BytesIn}, Out: counts.BytesOut,
		Appends: admin.Tally{Total: counts.Appends, Failed: counts.Refused}, Reads: admin.Tally{Total: counts.Reads, Failed: counts.Unread},
	}
}

// followers is what this broker knows of the other replicas, where it leads.
func (n *Node) followers(replicas []isr.ReplicaState) (list []admin.Follower) {
	for _, r := range replicas {
		if r.ID == n.dir.Identity().NodeID {
			continue
		}
		f := admin.Follower{Broker: r.ID, FetchEnd: r.FetchEnd, Durable: r.DurableEnd, InSync: r.InSync,
			Joining: !r.InSync && (r.Proposed || r.Held)}
		if !r.LagSince.IsZero() {
			f.Lag = n.o.Env.Clock.Since(r.LagSince)
		}
		list = append(list, f)
	}
	return list
}

// checks are the conditions of readiness.
func (n *Node) checks() []finding.Finding {
	me := n.quorum.Image().Broker(n.dir.Identity().NodeID)
	out := []finding.Finding{
		finding.NotServing.If(!n.ready.Load(), "the broker is starting or stopping"),
		finding.NotAdmitted.If(me == nil || me.Fenced || n.life.IsIsolated(),
			"no contact with the controller: other brokers may have taken over this broker's partitions"+
				brokenLinksSuffix(n.life.Links.Broken())),
	}
	out = append(out, n.stopWait.checks()...)
	if c := n.insync.Load(); c != nil {
		out = append(out, *c)
	}
	err := n.dir.Err()
	out = append(out, finding.StorageFailed.If(err != nil, fmt.Sprint(err)))
	failed := n.unexplained()
	// Whatever is wrong with single partitions, everything else serves: that is no reason to
	// send nobody here.
	if len(failed) > 0 {
		out = append(out, finding.LogsClosed.New(n.unopened(failed)))
	} else {
		out = append(out, finding.LogsClosed.If(false, ""))
	}
	if segments := n.corruptSegments(); segments > 0 {
		out = append(out, finding.CorruptData.New(n.corrupt(segments)))
	}
	out = slices.Concat(out, n.strayDirectories(), n.retainedReplicaChecks(), n.keptOldCopies(), n.joiningReplicas())
	replicas := withoutDeleted(n.broker.Partitions())
	out = slices.Concat(out, diverged(n.quorum.Image(), n.dir.Identity().NodeID, replicas), failedReplicas(replicas),
		deniedFiles(n.broker.Denied()))
	out = append(out, tierRecovery(n.broker.FailedTierRecoveries())...)
	out = append(out, n.files.checks(n.o.Env.Clock)...)
	out = append(out, n.serviceChecks()...)
	out = append(out, n.warnings()...)
	out = append(out, n.lateScrub()...)
	out = append(out, n.connectionChecks()...)
	if missing := n.missingFounders(); missing != "" {
		out = append(out, finding.FounderMissing.New(missing))
	}
	free, _ := n.dir.Space()
	return append(out, finding.DiskFull.If(n.dir.Full(), fmt.Sprintf("the broker takes no writes: %s has %d MiB free and needs %d MiB",
		n.dir.Path(), free>>20, n.dir.Wanted()>>20)))
}

func (n *Node) fillRequests(v *admin.View) {
	s := n.api.Stats()
	v.Logins = admin.Logins{Succeeded: s.Logins.Load(), Failed: s.LoginsFailed.Load(), Expired: s.LoginsExpired.Load()}
	for _, k := range quota.Kinds() {
		// A counter that began above 0 would hide the first throttling from rate(). Connections are refused, not throttled.
		if k != quota.Connections {
			v.QuotaWaits = append(v.QuotaWaits, admin.QuotaWait{Quota: k.String(), Waited: time.Duration(s.Waits[k].Load())})
		}
	}
	v.Users = n.userStats().Users
	v.FetchSessions, v.FetchSessionsRefused = n.api.FetchSessions()
	v.UnheardChanges, v.PushedBytes = s.Unheard.Load(), n.pushes.Taken()
	v.ISRShrinks, v.ISRExpansions = n.states.shrinks.Load(), n.states.expansions.Load()
	for _, k := range wire.APIs() {
		if total, failed := s.Requests(k.Key); total > 0 {
			v.Requests = append(v.Requests, admin.Requests{API: k.Name, Total: total, Failed: failed})
		}
	}
	for _, w := range n.api.WeakClients() {
		v.WeakClients = append(v.WeakClients, report.WeakClient(w))
	}
	for i := range v.Partitions {
		v.WeakAcks.Zero += v.Partitions[i].WeakZero
		v.WeakAcks.One += v.Partitions[i].WeakOne
	}
}

func (n *Node) fillNetwork(v *admin.View) {
	s := n.server.Stats()
	v.Network = admin.Network{Open: s.Open.Load(), Accepted: s.Accepted.Load(), Refused: s.Refused.Load(),
		ClosedIdle: s.ClosedIdle.Load(), ClosedSlow: s.ClosedSlow.Load(), BadFrames: s.BadFrames.Load(),
		BytesIn: s.BytesIn.Load(), BytesOut: s.BytesOut.Load(),
		Handshakes: s.Handshakes.Load(), HandshakesFailed: s.HandshakesFailed.Load()}
	limit, _ := n.connectionLimits("")
	v.Network.Limit = int64(limit)
	n.fillCertificates(v)
}

func (n *Node) fillStorage(v *admin.View) {
	s, u := n.dir.Stats(), n.dir.Usage()
	free, total := n.dir.Space()
	v.Storage = admin.Storage{Path: n.dir.Path(), Failed: n.dir.Err() != nil, Full: n.dir.Full(),
		Free: free, Total: total, Reserve: n.dir.Wanted(),
		FlushRounds: s.Rounds.Load(), FlushedBytes: s.Bytes.Load(), FlushSeconds: float64(s.Nanoseconds.Load()) / 1e9,
		JournalUsed: u.Used, JournalSize: u.Size, BulkSyncs: s.BulkSyncs.Load(), Checkpoints: s.Checkpoints.Load(),
		CheckpointsFailed: s.CheckpointFailures.Load(), NoDescriptor: s.NoDescriptor.Load(), Strays: n.broker.Strays(),
		ScrubbedBytes: n.broker.Scrubbed(), CorruptSegments: n.corruptSegments(), Unopened: len(n.failedLogs())}
	v.Storage.Unchecked = n.scrubAge()
	disk := n.probe.Reading()
	v.Storage.Delay, v.Storage.Rate = disk.Delay, disk.Rate
	if n.o.Config.Role.HoldsPartitions() {
		v.Facts.RecentStalls = &disk.Stalls
	}
}
