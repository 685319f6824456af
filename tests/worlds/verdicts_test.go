package worlds_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	healthfinding "holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/ops"
	"holdfast/internal/ops/health"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/flock"
)

const (
	// probes is a topic that initially has a different leader for each partition.
	probes = "probes"
	// resumesWithin is the time within which a cluster that was reported healthy must accept a write and a metadata
	// change.
	resumesWithin = 20 * time.Second
)

// askQuestions runs `cluster health` and `cluster can-stop` while the faults in `lasting` continue, and tests each
// positive answer. The faults must have lasted long enough to be detected.
func (w *world) askQuestions(lasting []fault, dice *rand.Rand) {
	w.askHealth(lasting, dice)
	if len(lasting) == 1 && lasting[0].survived {
		w.demandService("a connected majority remains during " + lasting[0].name)
		w.tried("writes beside a broken link")
	}
	w.askCanStop(oneOf(dice, w.main.members()...), dice)
}

// judgeHealth runs the health check. If the cluster is unhealthy, it returns the reasons as an error.
func (w *world) judgeHealth(ctx context.Context, dice *rand.Rand) (h health.Health, _ error) {
	err := w.main.runOnce(ctx, dice, func(ctx context.Context, c *ops.Conn) (err error) {
		h, err = health.Check(ctx, c, kadm.NewClient(c.Client))
		if err == nil && !h.Healthy {
			return errors.New(strings.Join(h.Reasons, "; "))
		}
		return err
	})
	return h, err
}

func (w *world) askHealth(lasting []fault, dice *rand.Rand) {
	ctx, cancel := context.WithTimeout(context.Background(), ops.RequestTimeout)
	defer cancel()
	h, err := w.judgeHealth(ctx, dice)
	if err != nil {
		w.note("operator: not healthy: %v", err)
		return
	}
	w.note("operator: healthy")
	for _, f := range lasting {
		if f.noticed > 0 {
			w.fail("health says healthy during the fault %s", f.name)
		}
	}
	running := slices.DeleteFunc(slices.Clone(w.main.brokers), func(b *broker) bool {
		_, err := b.Node()
		return err != nil && !errors.Is(err, flock.ErrStarting) // A broker serves requests shortly before its start returns.
	})
	if len(running) < h.Brokers {
		w.fail("health says healthy with %d brokers, and only %v run", h.Brokers, hostsOf(running...))
	}
	w.demandService("health says healthy")
	w.tried("healthy")
	w.meet("health")
}

func (w *world) askCanStop(b *broker, dice *rand.Rand) {
	ctx, cancel := context.WithTimeout(context.Background(), ops.RequestTimeout)
	defer cancel()
	var stopped []int32
	err := w.main.runOnce(ctx, dice, func(ctx context.Context, c *ops.Conn) error {
		ids := []kafka.BrokerID{b.id}
		seen, err := c.SurveyStop(ctx, kadm.NewClient(c.Client), ids)
		if err != nil {
			return err
		}
		if v := seen.CanStop(ids); v.Worst() != healthfinding.Warning {
			return fmt.Errorf("%v", v.Obstacles)
		}
		stopped = probesStoppedElsewhere(seen.Partitions, b.id)
		return nil
	})
	if err != nil {
		w.note("operator: %s may not stop: %v", b.Host, err)
		return
	}
	w.note("operator: %s may stop, and is killed", b.Host)
	b.Kill(dice.Uint64())
	w.demandService(fmt.Sprintf("can-stop lets %s stop", b.Host), stopped...)
	w.checkDeadBrokerListing()
	w.tried("may stop")
	w.meet("can-stop")
	if w.calmFor() > 0 {
		w.main.startMissing()
	}
}

// probesStoppedElsewhere returns the partitions of `probes` that already take no writes, and have no replica on member `id`.
// can-stop promises nothing for them, because the stop does not change them.
func probesStoppedElsewhere(all []healthcheck.Partition, id kafka.BrokerID) (stopped []int32) {
	for _, p := range all {
		takesWrites := p.Leader != kafka.NoBroker && len(p.Present()) >= p.MinISR
		if p.Topic == probes && !takesWrites && !slices.Contains(p.Replicas, id) {
			stopped = append(stopped, int32(p.Partition))
		}
	}
	return stopped
}

// checkDeadBrokerListing checks the Metadata for librdkafka, which still lists a dead broker: no offline replica may be
// a leader or the controller.
func (w *world) checkDeadBrokerListing() {
	c := w.main.client(kgo.SoftwareNameAndVersion("librdkafka", "2.16.1"))
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	m, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, c)
	if err != nil {
		w.note("librdkafka gets no metadata: %v", err) // It may have asked a broker that a fault has cut off.
		return
	}
	for _, topic := range m.Topics {
		for _, p := range topic.Partitions {
			if slices.Contains(p.OfflineReplicas, p.Leader) || slices.Contains(p.OfflineReplicas, m.ControllerID) {
				w.fail("librdkafka is shown leader %d and controller %d, but %v are offline", p.Leader, m.ControllerID, p.OfflineReplicas)
			}
		}
	}
}

// demandService checks that a new client can write a large record to each partition of `probes`, except those in
// `stopped`, and change the metadata.
func (w *world) demandService(said string, stopped ...int32) {
	c := w.main.client(kgo.DisableIdempotentWrite(), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerBatchMaxBytes(4*smallMTU))
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), resumesWithin)
	defer cancel()
	written := make(chan error, replicasEach)
	for partition := range int32(replicasEach) {
		if slices.Contains(stopped, partition) {
			continue
		}
		large := &kgo.Record{Topic: probes, Partition: partition, Value: make([]byte, 2*smallMTU)}
		c.Produce(ctx, large, func(_ *kgo.Record, err error) { written <- err })
	}
	for range replicasEach - len(stopped) {
		var err error
		select {
		case err = <-written:
		case <-ctx.Done(): // The client does not abandon a record in flight when ctx ends.
			err = ctx.Err()
		}
		if err != nil {
			w.fail("%s, and then no write succeeds within %v: %v", said, resumesWithin, err)
		}
	}
	for err := changeMetadata(ctx, c); err != nil; err = changeMetadata(ctx, c) {
		if ctx.Err() != nil {
			w.fail("%s, and then no change of metadata succeeds within %v: %v", said, resumesWithin, err)
		}
		<-time.After(250 * time.Millisecond)
	}
}

func changeMetadata(ctx context.Context, c *kgo.Client) error {
	ctx, cancel := context.WithTimeout(ctx, resumesWithin/4)
	defer cancel()
	change := kadm.AlterConfig{Name: "max.message.bytes", Value: new(fmt.Sprint(1<<20 + time.Now().UnixMilli()%(1<<20)))}
	answers, err := kadm.NewClient(c).AlterTopicConfigs(ctx, []kadm.AlterConfig{change}, probes)
	if err != nil {
		return err
	}
	if len(answers) == 0 {
		return kerr.UnknownServerError
	}
	return answers[0].Err
}

// awaitHealth waits until the cluster is healthy, which checks that no alarm outlasts its cause.
func (w *world) awaitHealth() {
	dice := w.dice("last health")
	w.insist("the cluster is healthy", func(ctx context.Context) error {
		_, err := w.judgeHealth(ctx, dice)
		return err
	})
}
