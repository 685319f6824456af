package ops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/verdict"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/fanout"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

// StillSilent are the addresses that the command was given and went past, and at which nobody answers now either.
func (s *survey) StillSilent() []string {
	return slices.DeleteFunc(slices.Clone(s.given.Silent), func(b string) bool { return Probe(b, s.given.Secured) != SpokenNothing })
}

// LeaveSilent finds the brokers that are down, or take connections and answer nothing, and has the
// client leave them alone. It asks any broker for most things, and would wait for seconds each time
// it comes across one of them, until no time is left for those that are well.
func (a *Conn) LeaveSilent(ctx context.Context) (silent []string) {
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
	var wg fanout.Group
	answers := make([]bool, len(brokers))
	for i, b := range brokers {
		wg.Go(func() {
			tries := 2 // it may be busy
			if a.Links.isAside(Address(b.Host, b.Port)) {
				tries = 1
			}
			for try := 0; try < tries && !answers[i]; try++ {
				answers[i] = Probe(Address(b.Host, b.Port), a.Links.to) != SpokenNothing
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
		a.Links.Cut(at, AnswerMax)
		silent = append(silent, at)
	}
	return silent
}

// survey is what the members of a cluster have said when each was asked once.
type survey struct {
	verdict.Cluster
	doors    []Door // more can be asked there
	Statuses map[int32]admin.BrokerStatus
	given    ClientConfig // zero: the command has named no broker
	Shifted  bool         // a move has begun or ended between two answers
	// Unsettled is set for a large cluster.
	Unsettled admin.Unsettled
}

// Members asks the brokers and the controllers how they are.
func (a *Conn) Members(ctx context.Context, adm *kadm.Client, m kadm.Metadata, silent []string) *survey {
	s := &survey{Cluster: verdict.Cluster{NoController: m.Controller < 0}}
	s.doors = WithUnlisted(a.listedDoors(ctx, adm, m.Brokers, silent))
	answered := slices.ContainsFunc(s.doors, func(d Door) bool { return d.why != verdict.Paused })
	s.Foreign = !answered && len(s.doors) < len(m.Brokers)
	registered, err := a.askRegistered(ctx)
	if err != nil && !s.Foreign && !slices.ContainsFunc(s.doors, func(d Door) bool { return len(d.members) > 0 }) {
		s.Unanswered = append(s.Unanswered, "the cluster has not said which brokers are registered: "+display.Clean(err.Error()))
	}
	var why map[int32]string
	s.Statuses, why = BrokerStatuses(ctx, s.doors)
	for _, b := range registered {
		if !b.IsFenced {
			continue // it is among the others
		}
		x := verdict.Broker{ID: kafka.BrokerID(b.NodeID), Fenced: true}
		if said := OfItself(s.Statuses[b.NodeID]); said.Has(verdict.DiskHangs) {
			x.Checks = said.Checks
		}
		if b.Host != "" {
			x.Address = Address(b.Host, b.Port)
			x.Listens = a.listens(x.Address)
		}
		s.Brokers = append(s.Brokers, x)
	}
	for _, b := range m.Brokers {
		if s.member(kafka.BrokerID(b.NodeID)) != nil {
			continue // it has been fenced since
		}
		x := s.said(b.NodeID, why[b.NodeID])
		x.Address, x.Impostor = Address(b.Host, b.Port), s.impostor(b.NodeID, m.Cluster)
		if x.Silent != "" {
			x.Listens = a.listens(x.Address)
		}
		if x.Silent != "" && !x.Listens {
			x.Instead = a.unnamed(ctx, m.Brokers)
		}
		s.Brokers = append(s.Brokers, x)
	}
	s.addUnlisted(why)
	s.addRegistrations()
	s.addUnheardDemotion()
	if err == nil {
		s.markLackingListener(registered)
	}
	s.Controllers = a.voters(ctx)
	if !s.Foreign && s.doubtsVoters() && clock.Wait(ctx, a.Clock, electionRest, nil) {
		s.Controllers = a.voters(ctx)
	}
	s.Strand(s.idleMembers())
	return s
}

// listedDoors are those of the brokers that clients are told of.
func (a *Conn) listedDoors(ctx context.Context, adm *kadm.Client, brokers kadm.BrokerDetails, silent []string) []Door {
	var quiet []Door
	answering := slices.DeleteFunc(slices.Clone(brokers), func(b kadm.BrokerDetail) bool {
		is := slices.Contains(silent, Address(b.Host, b.Port))
		if is {
			quiet = append(quiet, Door{Broker: b.NodeID, why: verdict.Paused})
		}
		return is
	})
	open := a.Doors(ctx, adm, answering)
	if slices.ContainsFunc(open, func(d Door) bool { return d.why == verdict.Paused || d.why == Late }) {
		open = DoorsAgain(ctx, a, adm, answering) // it may have been busy
	}
	return append(open, quiet...)
}

// said is what a member has said of itself; silent is why it has said nothing.
func (s *survey) said(id int32, silent string) (x verdict.Broker) {
	if status, ok := s.Statuses[id]; ok {
		x = OfItself(status)
	} else if silent == "" && !s.Foreign {
		silent = "it does not answer as a Holdfast broker does"
	}
	x.ID, x.Silent = kafka.BrokerID(id), silent
	x.Older = silent == olderVersion || slices.ContainsFunc(s.doors, func(d Door) bool { return d.Broker == id && d.Older })
	return x
}

// addUnlisted adds the members that only other brokers have named.
func (s *survey) addUnlisted(silent map[int32]string) {
	for _, d := range s.doors {
		m := d.unlisted
		if m == nil || s.member(m.ID) != nil {
			continue
		}
		x := s.said(d.Broker, silent[d.Broker])
		x.Address, x.Fenced, x.Unlisted, x.OnlyController = display.Clean(m.Address), m.Fenced, true, !m.Broker
		s.Brokers = append(s.Brokers, x)
	}
}

// addRegistrations adds what only the brokers know of each other.
func (s *survey) addRegistrations() {
	for _, status := range s.Statuses {
		for _, m := range status.Members {
			if b := s.member(m.ID); b != nil {
				b.Peer, b.Rack, b.NeverVotes = display.Clean(m.Address), cmp.Or(display.Clean(m.Rack), b.Rack), !m.MayVote
			}
		}
	}
}

// Doors are the ways to all members, for further questions.
func (s *survey) Doors() []Door { return s.doors }

// impostor is who else answers at the address of a listed broker; empty: nobody.
func (s *survey) impostor(id int32, cluster string) string {
	at := slices.IndexFunc(s.doors, func(d Door) bool { return d.Broker == id })
	if at < 0 {
		return ""
	}
	if said := s.Statuses[id].ClusterID; s.doors[at].Via != nil && said != "" && said != cluster {
		return "a broker of another cluster"
	}
	return s.doors[at].impostor
}

// markLackingListener marks the running brokers that have no address on the listener that was asked.
// registered are those that have one: a broker that has just been unfenced is unlisted, too.
func (s *survey) markLackingListener(registered []kmsg.DescribeClusterResponseBroker) {
	for i := range s.Brokers {
		b := &s.Brokers[i]
		has := slices.ContainsFunc(registered, func(r kmsg.DescribeClusterResponseBroker) bool { return r.NodeID == int32(b.ID) })
		b.LacksListener = b.Unlisted && !b.OnlyController && !b.Fenced && !has
	}
}

// LiveBrokers counts those that are not fenced, whether or not clients were told of them.
func (s *survey) LiveBrokers() (count int) {
	for _, b := range s.Brokers {
		if !b.Fenced && !b.OnlyController {
			count++
		}
	}
	return count
}

// HasNewcomer reports whether a broker has joined since the metadata was read. Its own address has not been tried.
func (s *survey) HasNewcomer() bool {
	return slices.ContainsFunc(s.Brokers, func(b verdict.Broker) bool {
		return b.Unlisted && !b.Fenced && !b.OnlyController && !b.LacksListener
	})
}

func (s *survey) member(id kafka.BrokerID) *verdict.Broker {
	if at := slices.IndexFunc(s.Brokers, func(b verdict.Broker) bool { return b.ID == id }); at >= 0 {
		return &s.Brokers[at]
	}
	return nil
}

// doubtsVoters reports whether another look is worth the time: a new leader of the quorum takes a
// moment to hear of everybody.
func (s *survey) doubtsVoters() bool {
	if len(s.Controllers) == 0 {
		return verdict.NoController(s.Brokers) == "" && len(s.Statuses) > 0
	}
	return slices.ContainsFunc(s.Controllers, func(x verdict.Controller) bool {
		b := s.member(x.ID)
		return (!x.Up || x.Behind) && x.Address != "" && (b == nil || !b.Fenced && b.Silent == "")
	})
}

// idleMembers counts the live members that could vote and do not. Of an older version's brokers it
// is not known whether they may.
func (s *survey) idleMembers() (idle int) {
	neverVotes := map[kafka.BrokerID]bool{}
	for _, status := range s.Statuses {
		for _, m := range status.Members {
			neverVotes[m.ID] = !m.MayVote
		}
	}
	for _, b := range s.Brokers {
		votes := slices.ContainsFunc(s.Controllers, func(x verdict.Controller) bool { return x.ID == b.ID })
		if !b.Fenced && !votes && !neverVotes[b.ID] {
			idle++
		}
	}
	return idle
}

// OfItself is what a broker says of itself.
func OfItself(s admin.BrokerStatus) verdict.Broker {
	b := verdict.Broker{ID: s.Broker, NoController: s.Quorum.Leader == kafka.NoBroker, Voters: len(s.Quorum.Voters), Access: s.Access}
	b.LeftOut, b.Links = s.LeftOut, s.BrokerLinks
	if s.Disk != nil {
		b.ScrubAgeSeconds = s.Disk.ScrubAgeSeconds
	}
	for _, c := range s.Checks {
		c.Reason = display.Clean(c.Reason)
		b.Checks = append(b.Checks, verdict.Check(c))
	}
	return b
}

// partitions are those of all topics, as the metadata has them.
func (a *Conn) partitions(ctx context.Context, m kadm.Metadata) (list []verdict.Partition) {
	minISRs := a.minISRs(ctx, m.Topics)
	for _, t := range m.Topics.Sorted() {
		for _, p := range t.Partitions.Sorted() {
			list = append(list, verdict.Partition{TopicPartition: kafka.TopicPartition{Topic: display.Clean(t.Topic),
				Partition: kafka.PartitionIndex(p.Partition)},
				Leader: kafka.BrokerID(p.Leader), Replicas: BrokerIDs(p.Replicas), ISR: BrokerIDs(p.ISR), MinISR: minISRs[t.Topic]})
		}
	}
	return list
}

// Survey asks everybody once, for all that a verdict goes by. It has all topics unless some are named.
func (a *Conn) Survey(ctx context.Context, adm *kadm.Client, topics ...string) (*survey, kadm.Metadata, error) {
	silent := a.LeaveSilent(ctx)
	m, err := a.Metadata(ctx, adm, topics...)
	if err != nil {
		return nil, m, err
	}
	s, err := a.surveyMembers(ctx, adm, m, silent)
	if err != nil {
		return nil, m, err
	}
	if s.mayDiffer(m) {
		s.awaitNewest(ctx, a.Clock, m.Brokers.NodeIDs())
		anew, err := metadataAnew(ctx, a, adm, topics)
		if err != nil {
			return nil, m, err
		}
		m.Topics = anew.Topics
	}
	s.doubtBrokers(ctx, a, m)
	for _, t := range m.Topics.Sorted() {
		if t.Err != nil {
			s.Unanswered = append(s.Unanswered, fmt.Sprintf("topic %s has not been described: %v", display.Clean(t.Topic), t.Err))
		}
	}
	s.Partitions = a.partitions(ctx, m)
	hidden := len(topics) == 0 && s.Topics() > len(m.Topics) // this login may not see them, or they are new
	if v := s.Judge(); hidden || !v.Well() {
		s.leadersSay(ctx, admin.PartitionsRoute+admin.TopicsQuery(topics), hidden)
	}
	return s, m, ctx.Err() // who has not answered may not even have been asked
}

// surveyMembers is Members for a login that has to be allowed to ask them.
func (a *Conn) surveyMembers(ctx context.Context, adm *kadm.Client, m kadm.Metadata, silent []string) (*survey, error) {
	s := a.Members(ctx, adm, m, silent)
	if a.Config != nil {
		s.given = *a.Config
	}
	if slices.ContainsFunc(s.doors, func(d Door) bool { return d.why == notAllowed }) {
		return nil, failure.WithFix(&Answered{kerr.ClusterAuthorizationFailed, "this login may not see how the cluster is"},
			"Log in as an administrator, with --command-config FILE or --profile NAME.")
	}
	return s, nil
}

// doubtBrokers says so if those that were asked may not be the cluster.
func (s *survey) doubtBrokers(ctx context.Context, a *Conn, m kadm.Metadata) {
	if len(m.Brokers) == 0 {
		s.Unanswered = append(s.Unanswered, "the cluster names no broker to its clients")
	}
	if several := a.severalClusters(ctx); several != "" {
		s.Unanswered = append(s.Unanswered, several)
	}
}

// Topics is how many the brokers say there are; 0: they do not say.
func (s *survey) Topics() (most int) {
	for _, status := range s.Statuses {
		most = max(most, status.Topics)
	}
	return most
}

// leadersSay adds what only the leaders know: which partitions take no writes, which replicas arrive, and the min ISR
// in force. It is lower than the setting while partitions are getting more copies. With hidden
// it also adds the partitions that the metadata has left out.
func (s *survey) leadersSay(ctx context.Context, route string, hidden bool) {
	said := map[kafka.TopicPartition]admin.PartitionStatus{}
	statuses, silent := replicasAt(ctx, s.doors, route)
	faulty := map[kafka.TopicPartition][]verdict.Replica{}
	for id, list := range statuses {
		for _, p := range list {
			key := kafka.TopicPartition{Topic: display.Clean(p.Topic), Partition: p.Index}
			if !said[key].Leading {
				said[key] = p
			}
			if p.Fault != "" {
				faulty[key] = append(faulty[key], verdict.Replica{Broker: kafka.BrokerID(id), Fault: display.Clean(p.Fault)})
			}
		}
	}
	for i := range s.Partitions {
		p := &s.Partitions[i]
		p.States = faulty[p.TopicPartition]
		x, known := said[p.TopicPartition]
		if leader := s.member(x.Leader); known && p.Leader == kafka.NoBroker && leader != nil && leader.LacksListener {
			p.Leader = x.Leader // the metadata names no leader that the client cannot reach
		}
		if x.Leading {
			p.RefusesFor = display.Clean(x.RefusesFor)
			p.Suspended, p.MinISR = x.Suspended, min(cmp.Or(p.MinISR, x.MinISR), x.MinISR)
		}
		if x.Leading && slices.Equal(x.Replicas, p.Replicas) {
			p.Arriving = plannedArrivals(x)
		}
		s.Shifted = s.Shifted || known && !slices.Equal(x.Replicas, p.Replicas)
		delete(said, p.TopicPartition)
	}
	if !hidden {
		return
	}
	for _, b := range s.Brokers {
		if why := silent[int32(b.ID)]; why != "" && b.Silent == "" && !b.Fenced {
			s.Unanswered = append(s.Unanswered, fmt.Sprintf("broker %d has not said how its partitions are: %s", b.ID, why))
		}
	}
	for key, x := range said {
		s.Partitions = append(s.Partitions, verdict.Partition{TopicPartition: key, Leader: x.Leader, Replicas: x.Replicas, ISR: x.ISR,
			MinISR: x.MinISR, Suspended: x.Suspended, RefusesFor: display.Clean(x.RefusesFor),
			Arriving: plannedArrivals(x), States: faulty[key]})
	}
	slices.SortFunc(s.Partitions, func(p, q verdict.Partition) int {
		return cmp.Or(cmp.Compare(p.Topic, q.Topic), cmp.Compare(p.Partition, q.Partition))
	})
}

// Registered are all brokers, those that are away too; none where the cluster does not tell.
func (a *Conn) Registered(ctx context.Context) []kmsg.DescribeClusterResponseBroker {
	list, _ := a.askRegistered(ctx) // a broker that does not know the question names those that it has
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

// minISRs are the min.insync.replicas of the topics, as far as brokers tell.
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

// TopicSettings asks for a few settings of many topics: all settings of 10,000 topics are 400,000 values. A topic
// for which no broker has answered is left out.
func TopicSettings(ctx context.Context, cl *kgo.Client, topics []string, keys ...string) (list []kadm.ResourceConfig) {
	if len(topics) == 0 {
		return nil
	}
	q := kmsg.NewPtrDescribeConfigsRequest()
	for _, name := range topics {
		q.Resources = append(q.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic,
			ResourceName: name, ConfigNames: keys})
	}
	for _, shard := range cl.RequestSharded(ctx, q) {
		if shard.Err != nil {
			continue
		}
		for _, r := range shard.Resp.(*kmsg.DescribeConfigsResponse).Resources {
			x := kadm.ResourceConfig{Name: r.ResourceName, Err: kerr.ErrorForCode(r.ErrorCode)}
			for _, c := range r.Configs {
				x.Configs = append(x.Configs, kadm.Config{Key: c.Name, Value: c.Value, Source: c.Source})
			}
			list = append(list, x)
		}
	}
	return list
}

// LevelOf is the newest feature level that a member has registered which clients cannot ask; 0 for others.
func (s *survey) LevelOf(id int32) int {
	for _, d := range s.doors {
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
