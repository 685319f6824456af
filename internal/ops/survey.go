package ops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/fanout"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
	"holdfast/internal/serving/diagnosis"
	"holdfast/internal/serving/report"
)

// StillUnresponsive probes the bootstrap addresses that the command skipped as unresponsive, and returns the
// addresses that still do not respond.
func (s *survey) StillUnresponsive() []string {
	return slices.DeleteFunc(slices.Clone(s.config.Unresponsive),
		func(b string) bool { return Probe(b, s.config.Secured) != SpokenNothing })
}

// SkipUnresponsive probes all brokers and blocks the client from using any that are down or hung. It returns their
// addresses. The client sends most requests to an arbitrary broker, and would otherwise lose seconds on each such
// broker until no time is left for the healthy brokers.
func (a *Conn) SkipUnresponsive(ctx context.Context) (silent []string) {
	if a.Client == nil || a.Links == nil {
		return nil
	}
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{}
	var brokers []kmsg.MetadataResponseBroker
	for _, named := range a.Client.SeedBrokers() {
		if answer, err := named.Request(ctx, q); err == nil {
			brokers = answer.(*kmsg.MetadataResponse).Brokers
			break
		}
	}
	addresses := make([]string, len(brokers))
	for i, b := range brokers {
		addresses[i] = Address(b.Host, b.Port)
	}
	a.Links.to.AwaitLookups(ctx, addresses...)
	var wg fanout.Group
	answers := make([]bool, len(brokers))
	for i, b := range brokers {
		wg.Go(func() {
			tries := 2 // Try twice, because the broker may only be busy.
			if a.Links.isAside(Address(b.Host, b.Port)) {
				tries = 1
			}
			for try := 0; try < tries && !answers[i]; try++ {
				said := a.Links.probe(addresses[i])
				// Another broker's certificate would fail every request that the client happens to send there.
				answers[i] = said != SpokenNothing && (said != SpokenRefusal || a.impostorAt(ctx, addresses[i], b.NodeID) == "")
			}
		})
	}
	wg.Wait()
	for i, b := range brokers {
		at := Address(b.Host, b.Port)
		if answers[i] {
			a.Links.use(at)
			continue
		}
		a.Links.Cut(at, RequestTimeout)
		silent = append(silent, at)
	}
	return silent
}

// survey is a snapshot of the cluster's state, built by querying each node once.
type survey struct {
	diagnosis.Model
	endpoints       []Door // endpoints holds the nodes' admin endpoints, for further queries.
	Statuses        map[int32]report.BrokerStatus
	config          ClientConfig // config is the command's client configuration, or zero if the Conn has none.
	ReplicasChanged bool         // ReplicasChanged is true if a reassignment started or ended during the survey.
	// Unsettled summarises the unhealthy partitions. It is set only for a large cluster.
	Unsettled report.Unsettled
}

// Members queries the status of all brokers and controllers, and returns a survey without partitions. `silent`
// lists the addresses already known to be unresponsive.
func (a *Conn) Members(ctx context.Context, adm *kadm.Client, m kadm.Metadata, silent []string) *survey {
	s := &survey{}
	s.NoController = m.Controller < 0
	s.endpoints = WithUnlisted(a.listedEndpoints(ctx, adm, m.Brokers, silent))
	a.markImpostors(ctx, s.endpoints, m)
	answered := slices.ContainsFunc(s.endpoints, func(d Door) bool { return !errors.Is(d.err, healthcheck.ErrNoAnswer) })
	s.Foreign = !answered && len(s.endpoints) < len(m.Brokers)
	registered, err := a.askRegistered(ctx)
	if err != nil && !s.Foreign && !slices.ContainsFunc(s.endpoints, func(d Door) bool { return len(d.members) > 0 }) {
		s.Unanswered = append(s.Unanswered, "the cluster has not said which brokers are registered: "+display.Clean(err.Error()))
	}
	var why map[int32]error
	s.Statuses, why = BrokerStatuses(ctx, s.endpoints)
	for _, b := range registered {
		if !b.IsFenced {
			continue // Unfenced brokers are added from the metadata below.
		}
		x := healthcheck.Broker{ID: kafka.BrokerID(b.NodeID), Fenced: true}
		if said := s.Statuses[b.NodeID].Model(); said.Has(finding.DiskHangs) {
			x.Checks = said.Checks
		}
		if b.Host != "" {
			x.Address = Address(b.Host, b.Port)
		}
		s.Brokers = append(s.Brokers, x)
	}
	for _, b := range m.Brokers {
		if s.member(kafka.BrokerID(b.NodeID)) != nil {
			continue // The broker was fenced after the metadata was read.
		}
		x := s.brokerFromStatus(b.NodeID, why[b.NodeID])
		x.Address, x.Impostor = Address(b.Host, b.Port), s.impostor(b.NodeID, m.Cluster)
		if x.Silent != nil || x.Relayed {
			x.Listens, x.LookupError = a.tryAddress(ctx, x.Address)
		}
		if x.Listens && a.Links != nil && a.Links.wasTurnedAway(x.Address) {
			if x.Impostor == "" && a.secured().TLS != nil {
				x.Impostor = a.impostorAt(ctx, x.Address, b.NodeID)
			}
			// A load balancer turns clients away for a dead broker.
			x.Listens = x.Impostor != "" || !errors.Is(x.Silent, healthcheck.ErrNoAnswer)
		}
		if x.Silent != nil && !x.Listens {
			x.UnadvertisedAddress = a.unnamed(ctx, m.Brokers)
		}
		s.Brokers = append(s.Brokers, x)
	}
	s.addUnlisted(why)
	fanout.Each(len(s.Brokers), len(s.Brokers), func(i int) { // In a silent zone, each broker takes the whole DialTimeout.
		switch b := &s.Brokers[i]; {
		case b.Unlisted && !b.Counts():
			b.Listens = b.Address != "" && a.seemsFrozen(b.Address)
		case b.Fenced:
			a.examineFenced(ctx, s, b)
		}
	})
	s.addRegistrations()
	s.addUnappliedDemotion()
	if err == nil {
		s.markLackingListener(registered)
	}
	s.Controllers = a.voters(ctx, s.requestor(a.Client))
	if !s.Foreign && s.shouldRecheckVoters() && clock.Wait(ctx, a.Clock, electionSettleTime, nil) {
		s.Controllers = a.voters(ctx, s.requestor(a.Client))
	}
	s.MarkStrandedVoters(s.EligibleNonVoters())
	return s
}

// tryAddress reports whether something accepts connections at an address. If the DNS lookup of the host fails, it
// returns the reason too.
func (a *Conn) tryAddress(ctx context.Context, address string) (listens bool, lookupError string) {
	conn, err := a.secured().dialNetwork(context.WithoutCancel(ctx), "tcp", address)
	if lookup, isDNS := errors.AsType[*net.DNSError](err); isDNS {
		return false, display.Clean(lookup.Err)
	}
	if err != nil {
		return false, ""
	}
	_ = conn.Close() // Nothing was sent.
	return true, ""
}

// listedEndpoints returns the admin endpoints of the brokers in the client's metadata. Brokers whose addresses are
// in `silent` are not contacted directly, but only through another broker.
func (a *Conn) listedEndpoints(ctx context.Context, adm *kadm.Client, brokers kadm.BrokerDetails, silent []string) []Door {
	var quiet []Door
	var skipped kadm.BrokerDetails
	answering := slices.DeleteFunc(slices.Clone(brokers), func(b kadm.BrokerDetail) bool {
		is := slices.Contains(silent, Address(b.Host, b.Port))
		if is {
			quiet, skipped = append(quiet, Door{Broker: b.NodeID, err: healthcheck.ErrNoAnswer}), append(skipped, b)
		}
		return is
	})
	open := a.Doors(ctx, adm, answering)
	unanswered := func(d Door) bool {
		return errors.Is(d.err, healthcheck.ErrNoAnswer) || errors.Is(d.err, ErrLate) || d.relayed
	}
	if slices.ContainsFunc(open, unanswered) {
		open = DoorsAgain(ctx, a, adm, answering) // Retry, because the broker may only have been busy.
	}
	all := append(open, quiet...)
	a.relayUnanswered(ctx, all, skipped)
	return all
}

// brokerFromStatus builds a node's entry for the health check from its status report. `silent` is the reason why
// the node sent no report, if any.
func (s *survey) brokerFromStatus(id int32, silent error) (x healthcheck.Broker) {
	if status, ok := s.Statuses[id]; ok {
		x = status.Model()
	} else if silent == nil && !s.Foreign {
		silent = errors.New("it does not answer as a Holdfast broker does")
	}
	x.ID, x.Silent = kafka.BrokerID(id), silent
	// The console connects through the links between brokers, so a failure says nothing about the address for clients.
	x.Relayed = silent == nil &&
		slices.ContainsFunc(s.endpoints, func(d Door) bool { return d.Broker == id && d.relayed && !d.login.forConsole })
	return x
}

// addUnlisted adds the nodes that are missing from the client's metadata and are known only from other brokers'
// reports.
func (s *survey) addUnlisted(silent map[int32]error) {
	for _, d := range s.endpoints {
		m := d.unlisted
		if m == nil || s.member(m.ID) != nil {
			continue
		}
		x := s.brokerFromStatus(d.Broker, silent[d.Broker])
		x.Address, x.Fenced, x.Unlisted, x.OnlyController = display.Clean(m.Address), m.Fenced, true, !m.Broker
		s.Brokers = append(s.Brokers, x)
	}
}

// addRegistrations adds the registration details that only the brokers' reports contain: each node's peer address,
// rack, and whether it may vote.
func (s *survey) addRegistrations() {
	for _, status := range s.Statuses {
		for _, m := range status.Members {
			if b := s.member(m.ID); b != nil {
				b.Peer, b.Rack, b.NeverVotes = display.Clean(m.Address), cmp.Or(display.Clean(m.Rack), b.Rack), !m.MayVote
			}
		}
	}
}

// AddServices adds the state of the mirrors, the backups and the producers to the model.
func (s *survey) AddServices(ctx context.Context, a *Conn) {
	ctx, cancel := context.WithTimeout(ctx, 2*DoorAnswerMax)
	defer cancel()
	s.Services = report.ReadServices(ctx, a, s.Statuses)
}

// AdminEndpoints returns the admin endpoints of all nodes, for further queries.
func (s *survey) AdminEndpoints() []Door { return s.endpoints }

// impostor describes the different broker that responds at the address of broker `id`, or returns "" if there is
// none.
func (s *survey) impostor(id int32, cluster string) string {
	at := slices.IndexFunc(s.endpoints, func(d Door) bool { return d.Broker == id })
	if at < 0 {
		return ""
	}
	if said := s.Statuses[id].ClusterID; s.endpoints[at].Via != nil && said != "" && said != cluster {
		return "a broker of another cluster"
	}
	return s.endpoints[at].impostor
}

// markLackingListener marks the running brokers that have no address on the listener that the client uses.
// `registered` lists the brokers that have such an address. It is needed because a broker that was just unfenced is
// also missing from the metadata.
func (s *survey) markLackingListener(registered []kmsg.DescribeClusterResponseBroker) {
	for i := range s.Brokers {
		b := &s.Brokers[i]
		has := slices.ContainsFunc(registered, func(r kmsg.DescribeClusterResponseBroker) bool { return r.NodeID == int32(b.ID) })
		b.LacksListener = b.Unlisted && !b.OnlyController && !b.Fenced && !has
	}
}

// LiveBrokers returns the number of brokers that are not known to be out, including those that are missing from the client's
// metadata. Without a controller, a dead broker is never fenced.
func (s *survey) LiveBrokers() (count int) {
	for _, b := range s.Brokers {
		if !b.State().IsOut() && !b.OnlyController {
			count++
		}
	}
	return count
}

// HasNewBroker reports whether a broker joined after the metadata was read. The survey has not tested that broker's
// address.
func (s *survey) HasNewBroker() bool {
	return slices.ContainsFunc(s.Brokers, func(b healthcheck.Broker) bool {
		return b.Unlisted && !b.Fenced && !b.OnlyController && !b.LacksListener
	})
}

func (s *survey) member(id kafka.BrokerID) *healthcheck.Broker {
	if at := slices.IndexFunc(s.Brokers, func(b healthcheck.Broker) bool { return b.ID == id }); at >= 0 {
		return &s.Brokers[at]
	}
	return nil
}

// shouldRecheckVoters reports whether the quorum should be queried again after a short wait. A newly elected quorum
// leader needs a moment to hear from all voters, which look down or behind until then.
func (s *survey) shouldRecheckVoters() bool {
	if len(s.Controllers) == 0 {
		return healthcheck.NoController(s.Brokers) == "" && len(s.Statuses) > 0
	}
	return slices.ContainsFunc(s.Controllers, func(x healthcheck.Controller) bool {
		b := s.member(x.ID)
		return (!x.Up || x.Behind) && x.Address != "" && (b == nil || b.Counts())
	})
}

// partitions converts the partitions in the metadata into the form that the health check uses, and fetches each
// topic's min.insync.replicas.
func (a *Conn) partitions(ctx context.Context, m kadm.Metadata) (list []healthcheck.Partition) {
	minISRs := a.minISRs(ctx, m.Topics)
	for _, t := range m.Topics.Sorted() {
		for _, p := range t.Partitions.Sorted() {
			list = append(list, healthcheck.Partition{TopicPartition: kafka.TopicPartition{Topic: display.Clean(t.Topic),
				Partition: kafka.PartitionIndex(p.Partition)}, Epoch: kafka.LeaderEpoch(p.LeaderEpoch),
				Leader: kafka.BrokerID(p.Leader), Replicas: BrokerIDs(p.Replicas), ISR: BrokerIDs(p.ISR), MinISR: minISRs[t.Topic]})
		}
	}
	return list
}

// Survey queries every node once and collects all the state that a health check needs. It covers the named topics,
// or all topics if none are named.
func (a *Conn) Survey(ctx context.Context, adm *kadm.Client, topics ...string) (*survey, kadm.Metadata, error) {
	silent := a.SkipUnresponsive(ctx)
	m, err := a.Metadata(ctx, adm, topics...)
	if err != nil {
		return nil, m, err
	}
	s, err := a.surveyMembers(ctx, adm, m, silent)
	if err != nil {
		return nil, m, err
	}
	if s.shouldAwaitMetadata(m) {
		s.awaitMetadata(ctx, a.Clock, m.Brokers.NodeIDs())
		anew, err := freshMetadata(ctx, a, adm, topics)
		if err != nil {
			return nil, m, err
		}
		m.Topics = anew.Topics
	}
	s.checkBrokerList(ctx, a, m)
	for _, t := range m.Topics.Sorted() {
		if t.Err != nil {
			s.Unanswered = append(s.Unanswered, fmt.Sprintf("topic %s has not been described: %v", display.Clean(t.Topic), t.Err))
		}
	}
	s.Partitions = a.partitions(ctx, m)
	// The brokers know more topics: the user may not see them, or they are new.
	hidden := len(topics) == 0 && s.Topics() > len(m.Topics)
	if v := s.Evaluate(); hidden || !v.IsHealthy() {
		s.addLeaderReports(ctx, report.PartitionsRoute.With(report.TopicsQuery(topics)), hidden)
	}
	return s, m, ctx.Err() // After a cancellation, brokers that seem unresponsive may never have been queried.
}

// surveyMembers is like Members, but returns an authorization error if the user may not query the nodes.
func (a *Conn) surveyMembers(ctx context.Context, adm *kadm.Client, m kadm.Metadata, silent []string) (*survey, error) {
	s := a.Members(ctx, adm, m, silent)
	if a.Config != nil {
		s.config = *a.Config
	}
	if slices.ContainsFunc(s.endpoints, func(d Door) bool { return errors.Is(d.err, ErrDenied) }) {
		return nil, errMayNotDescribe()
	}
	return s, nil
}

// errMayNotDescribe returns the error for a user who may not read the brokers' reports.
func errMayNotDescribe() error {
	return failure.WithFix(&BrokerError{kerr.ClusterAuthorizationFailed, "this user lacks the Describe permission on the cluster"},
		"Log in as an administrator, with --command-config FILE or --profile NAME.")
}

// checkBrokerList adds a note to s.Unanswered if the surveyed brokers may not represent the cluster: the metadata
// lists no broker, or the bootstrap addresses belong to several clusters.
func (s *survey) checkBrokerList(ctx context.Context, a *Conn, m kadm.Metadata) {
	if len(m.Brokers) == 0 {
		s.Unanswered = append(s.Unanswered, "the cluster names no broker to its clients")
	}
	if several := a.severalClusters(ctx); several != "" {
		s.Unanswered = append(s.Unanswered, several)
	}
}

// Topics returns the number of topics that the brokers report, or 0 if no broker reports it.
func (s *survey) Topics() (most int) {
	for _, status := range s.Statuses {
		most = max(most, status.Topics)
	}
	return most
}

// Registered returns all registered brokers, including fenced brokers. It returns nil if the request fails.
func (a *Conn) Registered(ctx context.Context) []kmsg.DescribeClusterResponseBroker {
	// The error is ignored. A broker that does not support IncludeFencedBrokers lists only unfenced brokers.
	list, _ := a.askRegistered(ctx)
	return list
}

func (a *Conn) askRegistered(ctx context.Context) ([]kmsg.DescribeClusterResponseBroker, error) {
	if a.Client == nil {
		return nil, errors.New("there is no connection")
	}
	ctx, cancel := context.WithTimeout(ctx, DoorAnswerMax)
	defer cancel()
	r := kmsg.NewPtrDescribeClusterRequest()
	r.IncludeFencedBrokers, r.EndpointType = true, 1
	answer, err := r.RequestWith(ctx, a.Client)
	if err != nil {
		return nil, err
	}
	return answer.Brokers, kerr.ErrorForCode(answer.ErrorCode)
}

// minISRs returns min.insync.replicas by topic, omitting topics for which no broker reports a value.
func (a *Conn) minISRs(ctx context.Context, topics kadm.TopicDetails) map[string]int {
	all := map[string]int{}
	ctx, cancel := context.WithTimeout(ctx, 2*DoorAnswerMax)
	defer cancel()
	for _, r := range TopicSettings(ctx, a.Client, topics.Names(), "min.insync.replicas") {
		if n, ok := display.NumberOf(r, "min.insync.replicas"); ok {
			all[r.Name] = int(n)
		}
	}
	return all
}

// TopicSettings fetches only the settings `keys` for many topics, because all settings of 10,000 topics would be
// 400,000 values. Topics for which no broker responds are omitted.
// A removed setting that is still in force has its value in force.
func TopicSettings(ctx context.Context, cl *kgo.Client, topics []string, keys ...string) (list []kadm.ResourceConfig) {
	q := kmsg.NewPtrDescribeConfigsRequest()
	for _, name := range topics {
		if WouldBeDenied(ctx, access.DescribeConfigs, access.Topic, name) {
			list = append(list, kadm.ResourceConfig{Name: name, Err: kerr.TopicAuthorizationFailed})
			continue
		}
		q.Resources = append(q.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic,
			ResourceName: name, ConfigNames: withRemovedNames(keys)})
	}
	if len(q.Resources) == 0 {
		return list
	}
	for _, shard := range cl.RequestSharded(ctx, q) {
		if shard.Err != nil {
			continue
		}
		for _, r := range shard.Resp.(*kmsg.DescribeConfigsResponse).Resources {
			x := kadm.ResourceConfig{Name: r.ResourceName, Err: kerr.ErrorForCode(r.ErrorCode), Configs: configsInForce(r.Configs)}
			list = append(list, x)
		}
	}
	return list
}

// LevelOf returns the highest feature level registered by a node that clients cannot query directly. It returns 0
// for other nodes.
func (s *survey) LevelOf(id int32) int {
	for _, d := range s.endpoints {
		if d.Broker == id && d.unlisted != nil {
			return d.unlisted.Level
		}
	}
	return 0
}

func BrokerIDs(list []int32) []kafka.BrokerID {
	out := make([]kafka.BrokerID, len(list))
	for i, id := range list {
		out[i] = kafka.BrokerID(id)
	}
	return out
}
