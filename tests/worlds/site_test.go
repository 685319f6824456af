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
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/auth"
	"holdfast/tests/harness/flock"
)

const (
	brokersEach = 3
	dataDir     = "/data"
	clientHost  = "client"
)

// usualSettings shorten the intervals that would otherwise be longer than a world.
var usualSettings = []string{"admin.listen", "", "super.users", "User:ANONYMOUS", "offsets.topic.num.partitions", "2",
	"transaction.state.log.num.partitions", "1", "log.retention.check.interval.ms", "1000", "log.segment.delete.delay.ms", "500",
	"log.cleaner.backoff.ms", "1000", "replica.lag.time.max.ms", "4000"}

// site is one cluster of a world. Only the goroutine that runs the fault rounds may modify its brokers.
type site struct {
	w         *world
	brokers   []*broker
	addresses []string
	admin     *kadm.Client
	raw       *kgo.Client // the client underlying admin
	login     []kgo.Opt   // how clients log in at the addresses, if they must
}

type broker struct {
	flock.Machine
	id kafka.BrokerID
}

// newSite creates a cluster without starting it. `settings` are alternating keys and values.
func (w *world) newSite(name string, size int, settings ...string) *site {
	s, secret := &site{w: w}, auth.NewSecret(w.ground.Rand)
	for i := range size {
		s.addresses = append(s.addresses, fmt.Sprintf("%s%d:9092", name, i+1))
	}
	for i, address := range s.addresses {
		b := &broker{id: kafka.BrokerID(i + 1)}
		b.Host, _, _ = strings.Cut(address, ":")
		w.giveNewDisk(b)
		own := []string{"listeners", "PLAINTEXT://" + address, "node.id", fmt.Sprint(b.id), "bootstrap", strings.Join(s.addresses, ","),
			"schema.registry.listen", b.Host + registryPort}
		if slices.Contains(settings, "GSSAPI") {
			own = append(own, "listeners", "PLAINTEXT://"+address+",SASL_PLAINTEXT://"+b.Host+kerberosPort)
		}
		if w.hasRacks {
			own = append(own, "broker.rack", b.Host)
		}
		sources := config.Sources{Hostname: b.Host}
		for pair := range slices.Chunk(slices.Concat(own, usualSettings, settings), 2) {
			sources.Flags = append(sources.Flags, config.Setting{Key: pair[0], Value: pair[1], Origin: "test"})
		}
		loaded, _, err := config.Load(sources)
		w.must(err)
		b.Options = node.Options{Config: loaded, DataDir: dataDir, Version: "test", Secret: secret, Log: w.logOf(b.Host), Faults: w.planted}
		if w.store != nil {
			b.Options.Mounts = w.store
		}
		s.brokers = append(s.brokers, b)
	}
	s.raw = s.client()
	s.admin = kadm.NewClient(s.raw)
	return s
}

func (w *world) giveNewDisk(b *broker) {
	b.Ground = w.ground.Host(b.Host, w.ground.Rand.Uint64())
	if w.keytab != nil {
		w.must(vfs.WriteFile(b.Ground.FS, keytabFile, w.keytab))
	}
	b.Ground.Disk.SetLatency(clock.Real{}, delayOfSyncs(usualSync))
	if w.source != nil || w.fickle != nil {
		b.Ground.Net = sourceNet{b.Ground.Net, w}
	}
}

func (s *site) broker(index int) *broker { return s.brokers[index%len(s.brokers)] }

// others returns all brokers except b.
func (s *site) others(b *broker) []*broker {
	return slices.DeleteFunc(slices.Clone(s.brokers), func(other *broker) bool { return other == b })
}

func (s *site) start() {
	s.startMissing()
	s.awaitInSync()
}

// startMissing restarts the brokers that a fault has stopped.
func (s *site) startMissing() {
	s.checkProcesses()
	for _, b := range s.brokers {
		b.Start()
	}
}

// checkProcesses fails the world if a broker has exited by itself or could not start.
func (s *site) checkProcesses() {
	for _, b := range s.brokers {
		if _, err := b.Node(); err != nil && !errors.Is(err, flock.ErrDown) && !errors.Is(err, flock.ErrStarting) {
			s.w.fail("%s does not run: %v", b.Host, err)
		}
	}
}

func (s *site) stop() {
	s.raw.Close()
	var all sync.WaitGroup
	for _, b := range s.brokers {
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

// createTopic creates a topic with a replica on every broker. `settings` are alternating keys and values.
func (s *site) createTopic(name string, partitions int32, settings ...string) {
	s.createReplicatedTopic(name, partitions, len(s.brokers), settings...)
}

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

// awaitInSync waits until every broker is running, is a caught-up voter, and is in the ISR of every partition.
func (s *site) awaitInSync() {
	s.w.insist("every broker has everything", func(ctx context.Context) error {
		s.startMissing()
		var directories []kafka.DirectoryID
		for _, b := range s.brokers {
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
	for i, directory := range directories {
		if !slices.ContainsFunc(quorum.CurrentVoters, func(v kmsg.DescribeQuorumResponseTopicPartitionReplicaState) bool {
			return kafka.DirectoryID(v.ReplicaDirectoryID) == directory && v.LogEndOffset >= quorum.HighWatermark
		}) {
			return fmt.Errorf("%s is no voter that has caught up", s.brokers[i].Host)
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
			replicas := len(s.brokers)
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
