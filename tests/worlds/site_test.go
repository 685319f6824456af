package worlds_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/node"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/auth"
	"holdfast/tests/harness/flock"
)

const (
	replicasEach = 3 // replicasEach is the replication factor of the main cluster.
	dataDir      = "/data"
	clientHost   = "client"
)

// usualSettings shorten the intervals that would otherwise be longer than a world.
var usualSettings = []string{"admin.listen", "", "super.users", "User:ANONYMOUS", "offsets.topic.num.partitions", "2",
	"transaction.state.log.num.partitions", "1", "log.retention.check.interval.ms", "1000", "log.segment.delete.delay.ms", "500",
	"log.cleaner.backoff.ms", "1000", "replica.lag.time.max.ms", "4000"}

// site is one cluster of a world. Only the goroutine that runs the fault rounds may modify its brokers.
type site struct {
	w           *world
	brokers     []*broker
	controllers []*broker // controllers holds the dedicated controllers.
	addresses   []string  // addresses holds those of the brokers.
	admin       *kadm.Client
	raw         *kgo.Client // the client underlying admin
	login       []kgo.Opt   // how clients log in at the addresses, if they must
}

type broker struct {
	flock.Machine
	id       kafka.BrokerID
	rack     string // rack is where the broker stands, even if it lacks broker.rack.
	address  string // address is what the DNS gives for Host. It is set only in the main cluster.
	settings []string
}

// newSite creates a cluster without racks, and does not start it. `settings` are alternating keys and values.
func (w *world) newSite(name string, size int, settings ...string) *site {
	return w.newShapedSite(name, shapeWithoutRacks(size), settings...)
}

func (w *world) newShapedSite(name string, shape shape, settings ...string) *site {
	s, secret, racks := &site{w: w}, auth.NewSecret(w.ground.Rand), slices.Concat(shape.brokers, shape.controllers)
	var addresses []string
	for i := range racks {
		addresses = append(addresses, fmt.Sprintf("%s%d:9092", name, i+1))
	}
	s.addresses = addresses[:len(shape.brokers)]
	for i, address := range addresses {
		b := &broker{id: kafka.BrokerID(i + 1), rack: racks[i]}
		b.Host, _, _ = strings.Cut(address, ":")
		w.giveNewDisk(b)
		own := []string{"listeners", "PLAINTEXT://" + address, "node.id", fmt.Sprint(b.id), "bootstrap", strings.Join(addresses, ","),
			"schema.registry.listen", b.Host + registryPort}
		if slices.Contains(settings, "GSSAPI") {
			own = append(own, "listeners", "PLAINTEXT://"+address+",SASL_PLAINTEXT://"+b.Host+kerberosPort)
		}
		b.Options = node.Options{DataDir: dataDir, Version: "test", Secret: secret, Log: w.watchedLogOf(b.Host), Faults: w.planted}
		b.Options.SyncAllAbove = w.syncAllAbove()
		switch {
		case w.hasRacks:
			own = append(own, "broker.rack", b.Host)
		case b.rack != "" && i+1 != shape.unnamed:
			own = append(own, "broker.rack", b.rack)
		}
		if shape.layout != threeBrokers {
			b.Options.VoterGone = replacedAfter
		}
		if w.store != nil {
			b.Options.Mounts = w.store
		}
		if i < len(shape.brokers) {
			s.brokers = append(s.brokers, b)
		} else {
			own = append(own, "process.roles", "controller")
			s.controllers = append(s.controllers, b)
		}
		b.configure(w, slices.Concat(own, usualSettings, settings)...)
	}
	s.raw = s.client()
	s.admin = kadm.NewClient(s.raw)
	return s
}

// configure adds settings, as alternating keys and values, for the broker's next start.
func (b *broker) configure(w *world, settings ...string) {
	b.settings = append(b.settings, settings...)
	sources := config.Sources{Hostname: b.Host}
	for pair := range slices.Chunk(b.settings, 2) {
		sources.Flags = append(sources.Flags, config.Setting{Key: pair[0], Value: pair[1], Origin: "test"})
	}
	loaded, _, err := config.Load(sources)
	w.must(err)
	b.Options.Config = loaded
}

func (w *world) giveNewDisk(b *broker) {
	b.ReplaceGround(func() *env.Test { return w.ground.Host(b.Host, w.ground.Rand.Uint64()) })
	if w.keytab != nil {
		w.must(vfs.WriteFile(b.Ground.FS, keytabFile, w.keytab))
	}
	b.Ground.Disk.SetLatency(clock.Real{}, delayOfSyncs(usualSync))
	if w.source != nil || w.fickle != nil {
		b.Ground.Net = sourceNet{b.Ground.Net, w}
	}
}

func (s *site) broker(index int) *broker { return s.brokers[index%len(s.brokers)] }

// members returns the brokers and the dedicated controllers.
func (s *site) members() []*broker { return slices.Concat(s.brokers, s.controllers) }

// others returns all members except b.
func (s *site) others(b *broker) []*broker {
	return slices.DeleteFunc(s.members(), func(other *broker) bool { return other == b })
}

// running returns the processes of the brokers that serve requests. Any goroutine may peek into them, also after they
// have ended.
func (s *site) running() map[*broker]*node.Node {
	nodes := map[*broker]*node.Node{}
	for _, b := range s.brokers {
		if n, err := b.Node(); err == nil {
			nodes[b] = n
		}
	}
	return nodes
}

func (s *site) start() {
	s.startMissing()
	s.awaitInSync()
}

// startMissing restarts the brokers that a fault has stopped.
func (s *site) startMissing() {
	s.checkProcesses()
	for _, b := range s.members() {
		b.Start()
	}
}

// checkProcesses fails the world if a broker has exited by itself or could not start.
func (s *site) checkProcesses() {
	for _, b := range s.members() {
		if _, err := b.Node(); err != nil && !errors.Is(err, flock.ErrDown) && !errors.Is(err, flock.ErrStarting) {
			s.w.fail("%s does not run: %v", b.Host, err)
		}
	}
}

func (s *site) stop() {
	s.raw.Close()
	var all sync.WaitGroup
	for _, b := range s.members() {
		all.Go(func() {
			if err := b.Stop(); err != nil {
				s.w.fail("%s does not stop in order: %v", b.Host, err)
			}
		})
	}
	all.Wait()
}

// client returns a client that retries records forever. The caller must close it.
func (s *site) client(opts ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(slices.Concat(flock.Seeds(s.w.ground.Network.Host(clientHost), s.addresses), []kgo.Opt{
		kgo.DisableClientMetrics(), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(2000), kgo.ProduceRequestTimeout(3 * time.Second),
		kgo.RequestTimeoutOverhead(2 * time.Second), kgo.FetchMaxWait(2 * time.Second), kgo.MetadataMinAge(250 * time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 250 * time.Millisecond }), kgo.RetryTimeout(10 * time.Second),
		kgo.WithDecompressor(decompressor{}),
	}, s.login, opts)...)
	s.w.must(err)
	return c
}

// producer returns a client that already has its producer id. Otherwise the client would fetch the id under a
// mutex, and a goroutine that waits for a mutex stalls the synctest clock.
func (s *site) producer(opts ...kgo.Opt) (c *kgo.Client) {
	s.w.insist("a producer gets its id", func(ctx context.Context) (err error) {
		c = s.client(append(opts, kgo.StopProducerOnDataLossDetected(), kgo.ClientID(retryingClientID))...)
		if _, _, err = c.ProducerID(ctx); err != nil {
			c.Close()
		}
		return err
	})
	return c
}

// createTopic creates a topic with three replicas, or one on every broker. `settings` are alternating keys and values.
func (s *site) createTopic(name string, partitions int32, settings ...string) {
	s.createReplicatedTopic(name, partitions, s.replicas(), settings...)
}

func (s *site) replicas() int { return min(len(s.brokers), replicasEach) }

func (s *site) createReplicatedTopic(name string, partitions int32, replicas int, settings ...string) {
	configs := map[string]*string{}
	for pair := range slices.Chunk(settings, 2) {
		configs[pair[0]] = &pair[1]
	}
	s.w.insist("create "+name, func(ctx context.Context) error {
		_, err := s.admin.CreateTopic(ctx, partitions, int16(replicas), configs, name)
		if errors.Is(err, kerr.TopicAlreadyExists) { // The response to an earlier attempt was lost.
			return nil
		}
		return err
	})
}

// awaitInSync waits until every member is running, every voter has caught up, and every replica is in sync.
func (s *site) awaitInSync() {
	s.w.insist("every broker has everything", func(ctx context.Context) error {
		s.startMissing()
		var directories []kafka.DirectoryID
		for _, b := range s.members() {
			n, err := b.Node()
			if err != nil {
				return fmt.Errorf("%s: %w", b.Host, err)
			}
			directories = append(directories, n.Identity().DirectoryID)
		}
		if err := s.checkVoters(ctx, directories); err != nil {
			return err
		}
		for _, b := range s.brokers {
			if err := s.checkInSync(ctx, b); err != nil {
				return fmt.Errorf("%s: %w", b.Host, err)
			}
		}
		return nil
	})
}

func (s *site) checkVoters(ctx context.Context, directories []kafka.DirectoryID) error {
	q := kmsg.NewPtrDescribeQuorumRequest()
	first := []kmsg.DescribeQuorumRequestTopicPartition{{}}
	q.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: first}}
	answer, err := q.RequestWith(ctx, s.raw)
	if err != nil || len(answer.Topics) == 0 {
		return errors.Join(errors.New("nobody names the voters"), err)
	}
	quorum := answer.Topics[0].Partitions[0]
	if len(quorum.CurrentVoters) < s.replicas() {
		return fmt.Errorf("only %d members vote", len(quorum.CurrentVoters))
	}
	for _, v := range quorum.CurrentVoters {
		if !slices.Contains(directories, kafka.DirectoryID(v.ReplicaDirectoryID)) || v.LogEndOffset < quorum.HighWatermark {
			return fmt.Errorf("member %d is no voter that has caught up", v.ReplicaID)
		}
	}
	return nil
}

// checkInSync returns an error unless broker b's metadata shows all brokers, and a leader and a full ISR for every
// partition.
func (s *site) checkInSync(ctx context.Context, b *broker) error {
	answer, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, s.raw.Broker(int(b.id)))
	if err != nil {
		// Refresh the metadata, because the client may not know the broker yet. An error shows in the next try.
		_, _ = s.admin.BrokerMetadata(ctx)
		return err
	}
	if len(answer.Brokers) < len(s.brokers) {
		return errors.New("a broker is fenced")
	}
	for _, t := range answer.Topics {
		for _, p := range t.Partitions {
			replicas := max(s.replicas(), len(p.Replicas))
			if *t.Topic == balancedTopic {
				replicas = len(p.Replicas)
			}
			if p.Leader < 0 || len(p.ISR) < replicas {
				return fmt.Errorf("%s-%d has leader %d and the ISR %v", *t.Topic, p.Partition, p.Leader, p.ISR)
			}
		}
	}
	return nil
}
