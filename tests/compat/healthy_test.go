//go:build rig

package compat_test

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/security/certs/certstest"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/quiet"
	"holdfast/tests/harness/rig"
)

// The input topics of the applications. Each gets the number of the current second in each partition.
const (
	ordersTopic   = "orders"
	readingsTopic = "readings" // Its timestamps are event times, an hour old.
	clicksTopic   = "clicks"   // It keeps its records for a minute.

	inputPartitions = 3
)

// healthyRun is a cluster with applications that do nothing wrong.
type healthyRun struct {
	t       *testing.T
	length  time.Duration
	stand   *cluster.Cluster
	watch   *quiet.Watcher
	client  *kgo.Client
	overTLS []kgo.Opt // overTLS connects a client to the listeners with the short-lived certificate.
	fed     *repeated
	// operator lets one administrative task run at a time.
	operator sync.Mutex
	// resetStreams resets the Kafka Streams application, if the run has it.
	resetStreams func() error
	// stops end the clients inside the test. The test's cleanup would kill the restarted brokers before them.
	stops []func()
}

func (h *healthyRun) repeat(interval time.Duration, do func(turn int) error) *repeated {
	r := repeat(h.t, interval, do)
	h.stops = append(h.stops, r.stop)
	return r
}

func (h *healthyRun) stopClients() {
	for _, stop := range slices.Backward(h.stops) {
		stop()
	}
}

// Applications with default settings work through a rolling restart, a kill and a balance. Neither a command nor a
// shipped alert rule may raise an alarm about them, and each must process what was written after the last event.
func TestHealthyApplications(t *testing.T) {
	h, chosen := &healthyRun{t: t, length: healthyLength(t)}, chosenHealthyApps(t)
	installed := map[string]program{}
	for _, a := range chosen {
		if a.program.name != "" {
			installed[a.name] = install(t, a.program)
		}
	}
	rig.Kafka(t)
	began, result := time.Now(), rig.Result{What: "healthy applications raise no alarm through a rolling restart, a kill and a balance"}
	defer func() {
		result.Seconds = time.Since(began).Seconds()
		rig.Record(t, result)
	}()
	h.startCluster()
	defer h.stopClients()
	defer h.watch.End()
	alerts := watchAlerts(t, h.watch, h.stand)
	h.startInput()
	progress := map[string]progressOf{}
	for _, a := range chosen { // One after another, because a JVM needs a whole core to start.
		progress[a.name] = a.start(h, installed[a.name])
		if !a.isSlow {
			h.awaitProgress(a.name, progress[a.name], 1)
		}
	}

	loaded := time.Now()
	for i, event := range []struct {
		what string
		do   func() error
	}{{"a rolling restart", h.restartInTurn}, {"a kill", h.kill}, {"a balance", h.balance}, {"a reset of Kafka Streams", h.resetStreams}} {
		if event.do == nil {
			continue
		}
		// The last 40 % of a full run are longer than the ten minutes after which most alerts fire.
		time.Sleep(time.Until(loaded.Add(time.Duration(i+1) * h.length * 15 / 100)))
		t.Logf("%s: %s begins", time.Now().Format(time.TimeOnly), event.what)
		if err := event.do(); err != nil {
			t.Fatalf("%s: %v", event.what, err)
		}
		t.Logf("%s: %s has ended", time.Now().Format(time.TimeOnly), event.what)
		result.Rounds++
	}
	afterEvents := h.fed.count() + 1
	// A new coordinator has to see a few commits before it knows that a group keeps up.
	time.Sleep(30 * time.Second)
	h.watch.Forbid("assigns|event-time", "no members", "consumer behind", "no progress committed")
	time.Sleep(time.Until(loaded.Add(h.length)))
	for _, a := range chosen {
		h.awaitProgress(a.name, progress[a.name], afterEvents)
	}
	alerts.wantEvaluated()
	result.Figures = fmt.Sprintf("%d applications for %.0f minutes", len(chosen), time.Since(loaded).Minutes())
}

func healthyLength(t *testing.T) time.Duration {
	length := "5m"
	if rig.Full() {
		length = "30m"
	}
	d, err := time.ParseDuration(cmp.Or(os.Getenv("HOLDFAST_HEALTHY_TIME"), length))
	if err != nil || d < time.Minute {
		t.Fatalf("HOLDFAST_HEALTHY_TIME must be a duration of at least 1m: %v, error %v", d, err)
	}
	return d
}

func chosenHealthyApps(t *testing.T) (chosen []healthyApp) {
	only := os.Getenv("HOLDFAST_HEALTHY_APPS")
	if only == "" {
		return healthyApps
	}
	for name := range strings.SplitSeq(only, ",") {
		i := slices.IndexFunc(healthyApps, func(a healthyApp) bool { return a.name == name })
		if i < 0 {
			t.Fatalf("HOLDFAST_HEALTHY_APPS names %q, which is not in healthyApps", name)
		}
		chosen = append(chosen, healthyApps[i])
	}
	return chosen
}

// startCluster starts three brokers. Each has a second listener, whose certificate is valid for seven days.
func (h *healthyRun) startCluster() {
	t, dir, authority := h.t, rig.TempDir(h.t), certstest.New(h.t)
	own, keystore := authority.Issue(t, pkix.Name{CommonName: "broker"}, 7*24*time.Hour), filepath.Join(dir, "broker.pem")
	must(t, os.WriteFile(keystore, []byte(own.KeyPEM(t)+own.PEM()+authority.PEM()), 0o600))
	h.stand = cluster.New(t, cluster.Options{Dir: dir, PollInterval: 250 * time.Millisecond,
		Set: []string{"ssl.keystore.type=PEM", "ssl.keystore.location=" + keystore, "log.retention.check.interval.ms=15000"}})
	var addrs []string
	for _, n := range h.stand.Nodes {
		n.Place.SSL = fmt.Sprintf("127.0.0.1:%d", rig.FreePort(t))
		addrs = append(addrs, n.Place.SSL)
	}
	h.overTLS = []kgo.Opt{kgo.SeedBrokers(addrs...), kgo.DialTLSConfig(&tls.Config{RootCAs: authority.Pool(), ServerName: "localhost"})}
	must(t, h.stand.Start())
	h.client = rig.NewClient(t, h.stand.Addr(), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(250*time.Millisecond))
	h.watch = watchCluster(t, h.stand)
}

// createTopic creates a topic whose partitions are all led by broker 1, so that the balance has work.
func (h *healthyRun) createTopic(name string, settings ...string) {
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}
	for p := range int32(inputPartitions) {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p, Replicas: []int32{1, 2, 3}})
	}
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, topic)
	response, err := request.RequestWith(h.t.Context(), h.client)
	if err != nil || response.Topics[0].ErrorCode != 0 {
		h.t.Fatalf("create topic %s: %+v, error %v", name, response, err)
	}
	must(h.t, h.stand.WaitISR(time.Minute, name))
}

func (h *healthyRun) startInput() {
	h.createTopic(ordersTopic)
	h.createTopic(readingsTopic)
	h.createTopic(clicksTopic, "retention.ms=60000", "segment.ms=20000")
	h.fed = h.repeat(time.Second, func(turn int) error {
		ctx, cancel := context.WithTimeout(context.Background(), appPatience)
		defer cancel()
		var records []*kgo.Record
		for topic, age := range map[string]time.Duration{ordersTopic: 0, readingsTopic: time.Hour, clicksTopic: 0} {
			for p := range inputPartitions {
				records = append(records, &kgo.Record{Topic: topic, Partition: int32(p), Timestamp: time.Now().Add(-age),
					Key: []byte(strconv.Itoa(p)), Value: []byte(strconv.Itoa(turn + 1))})
			}
		}
		return h.client.ProduceSync(ctx, records...).FirstErr()
	})
}

// progressOf returns the second of the input up to which an application has finished its work. It fails if the
// application has ended.
type progressOf func() (int, error)

func (h *healthyRun) awaitProgress(name string, progress progressOf, second int) {
	limit := appPatience + h.nightlyInterval()
	for began := time.Now(); ; time.Sleep(500 * time.Millisecond) {
		switch reached, err := progress(); {
		case err != nil:
			h.t.Errorf("%s: %v", name, err)
		case reached >= second:
			h.t.Logf("%s: %s has reached second %d of %d", time.Now().Format(time.TimeOnly), name, reached, h.fed.count())
		case time.Since(began) > limit:
			h.t.Errorf("%s has reached only second %d of its input after %v, want %d", name, reached, limit, second)
		default:
			continue
		}
		return
	}
}

func (h *healthyRun) holdfast(args ...string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*appPatience)
	defer cancel()
	out, err := h.stand.Nodes[0].Place.Tool(ctx, rig.Binary(h.t), args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("holdfast %v: %w\n%s", args, err, out)
	}
	return nil
}

// restart ends a broker with `stop`, starts it after `down`, and waits until the cluster is healthy.
func (h *healthyRun) restart(n *cluster.Node, stop func() error, down time.Duration) error {
	h.operator.Lock()
	defer h.operator.Unlock()
	return h.watch.Outage(func() error {
		if err := stop(); err != nil {
			return err
		}
		time.Sleep(down)
		return inTurn(n.Start, func() error { return h.holdfast("cluster", "health", "--wait", appPatience.String()) })
	})
}

func (h *healthyRun) restartInTurn() error {
	for _, n := range h.stand.Nodes {
		if err := h.restart(n, func() error { return n.Stop(2 * time.Minute) }, 5*time.Second); err != nil {
			return err
		}
	}
	return nil
}

// kill kills the broker that leads the input. It stays down for longer than the interval of the checks.
func (h *healthyRun) kill() error {
	partitions, err := h.stand.Partitions(h.t.Context(), ordersTopic)
	if err != nil {
		return err
	}
	n := h.stand.Node(partitions[0].Leader)
	return h.restart(n, func() error { n.Kill(); return nil }, 20*time.Second)
}

func (h *healthyRun) balance() error {
	h.operator.Lock()
	defer h.operator.Unlock()
	if err := h.holdfast("cluster", "balance", "--yes", "--wait", appPatience.String()); err != nil {
		return err
	}
	topics, err := kadm.NewClient(rig.NewClient(h.t, h.stand.Addr())).ListTopics(h.t.Context(), ordersTopic, readingsTopic, clicksTopic)
	moved := false
	topics.EachPartition(func(p kadm.PartitionDetail) { moved = moved || p.Replicas[0] != 1 })
	if err == nil && !moved {
		return errors.New("it has given no partition of the input another preferred leader")
	}
	return err
}
