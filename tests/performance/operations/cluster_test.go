//go:build rig && linux

package operations_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/schemas"
)

var seed = flag.Uint64("seed", 1, "chooses the names and shapes of everything in the cluster")

// cluster is three brokers, and the sorted names of what they hold. Beside these, there is the topic "wide", the group
// "crowd" that reads it, and the subject "long", each of whose versions refers to the subject "common".
type cluster struct {
	brokers []schemas.Broker
	dir     string
	random  *rand.Rand
	visits  int
	binary  string
	env     []string

	topics, groups, members, users, transactions, subjects []string
	widePartitions                                         int32
	longIDs                                                []string
}

func newCluster(b *testing.B, times int) *cluster {
	c := &cluster{binary: rig.Binary(b), dir: b.TempDir(), random: rand.New(rand.NewPCG(*seed, 0)), widePartitions: int32(100 * times)}
	// The long timeouts keep the members without heartbeats, and the leaders on a busy machine.
	c.brokers = schemas.Brokers(b, 3, "admin.console=loopback", "group.consumer.session.timeout.ms=3600000",
		"group.consumer.max.session.timeout.ms=3600000", "broker.session.timeout.ms=300000", "replica.lag.time.max.ms=300000")
	c.topics, c.groups, c.members = c.names(200*times), c.names(100*times), c.names(50*times)
	c.users, c.transactions, c.subjects = c.names(200*times), c.names(30*times), c.names(1000*times)
	cl := rig.NewClient(b, c.brokers[0].Addr, kgo.RequestTimeoutOverhead(time.Minute), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer cl.Close()
	c.addGroups(b, cl, c.addTopics(b, cl))
	c.addMembers(b, cl)
	c.addUsers(b)
	c.addSchemas(b, 100*times)
	c.command(b, "cluster", "health", "--wait", "2m")
	c.addTransactions(b)
	return c
}

var teams = []string{"ads", "billing", "crm", "fraud-detection", "logistics", "payments.eu", "search", "web_shop"}

func (c *cluster) names(n int) []string {
	names := make([]string, n)
	for i := range names {
		names[i] = fmt.Sprintf("%s.%x-%d", c.pick(teams), c.random.Uint32()>>c.random.IntN(28), i)
	}
	slices.Sort(names)
	return names
}

func (c *cluster) pick(names []string) string { return names[c.random.IntN(len(names))] }

// few returns a number from 1 to `most`, which is usually small.
func (c *cluster) few(most int) int { return min(most, int(1/(1-c.random.Float64()))) }

// addTopics creates the topics with old records in every partition, and returns their partition counts.
func (c *cluster) addTopics(b *testing.B, cl *kgo.Client) map[string]int32 {
	partitions := map[string]int32{"wide": c.widePartitions}
	byCount := map[int32][]string{c.widePartitions: {"wide"}}
	for _, name := range c.topics {
		n := int32(c.few(12))
		partitions[name], byCount[n] = n, append(byCount[n], name)
	}
	adm := kadm.NewClient(cl)
	adm.SetTimeoutMillis(120_000)
	for n, names := range byCount {
		created, err := adm.CreateTopics(b.Context(), n, 3, nil, names...)
		check(b, err)
		check(b, created.Error())
	}
	var records []*kgo.Record
	for _, name := range append([]string{"wide"}, c.topics...) {
		for p := range partitions[name] {
			for range 2 + c.few(20) {
				records = append(records, &kgo.Record{Topic: name, Partition: p, Timestamp: time.Now().Add(-12 * time.Hour)})
			}
		}
	}
	check(b, cl.ProduceSync(b.Context(), records...).FirstErr())
	return partitions
}

// addGroups commits offsets for the groups, each of which lags in a few topics.
func (c *cluster) addGroups(b *testing.B, cl *kgo.Client, partitions map[string]int32) {
	commit := func(group string, topics ...string) {
		var offsets kadm.Offsets
		for _, topic := range topics {
			for p := range partitions[topic] {
				offsets.AddOffset(topic, p, c.random.Int64N(3), -1)
			}
		}
		check(b, kadm.NewClient(cl).CommitAllOffsets(b.Context(), group, offsets))
	}
	commit("crowd", "wide")
	for _, group := range c.groups {
		topics := make([]string, c.few(30))
		for i := range topics {
			topics[i] = c.pick(c.topics)
		}
		commit(group, topics...)
	}
}

// addMembers lets the members join "crowd", and sends enough heartbeats to finish the rebalance.
func (c *cluster) addMembers(b *testing.B, cl *kgo.Client) {
	next := make([]*kmsg.ConsumerGroupHeartbeatRequest, len(c.members))
	for i, member := range c.members {
		q := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		q.Group, q.MemberID, q.RebalanceTimeoutMillis, q.SubscribedTopicNames = "crowd", member, 3_600_000, []string{"wide"}
		q.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		next[i] = q
	}
	for range 5 {
		for _, q := range next {
			answer, err := q.RequestWith(b.Context(), cl)
			check(b, err)
			check(b, kerr.ErrorForCode(answer.ErrorCode))
			q.MemberEpoch = answer.MemberEpoch
			if answer.Assignment != nil {
				q.Topics = q.Topics[:0]
				for _, t := range answer.Assignment.Topics {
					q.Topics = append(q.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: t.TopicID, Partitions: t.Partitions})
				}
			}
		}
	}
}

// addUsers gives each user a few roles and a quota, and some of them a password.
func (c *cluster) addUsers(b *testing.B) {
	var text strings.Builder
	fmt.Fprintln(&text, "users:")
	for _, user := range c.users {
		fmt.Fprintf(&text, "- name: %s\n  quotas: {consumer_byte_rate: %dMiB}\n  acls:\n", user, c.few(100))
		fmt.Fprintf(&text, "  - {role: producer, topic: '%s.*'}\n", c.pick(teams))
		for range c.few(50) {
			fmt.Fprintf(&text, "  - {role: consumer, topic: %s, group: %s}\n", c.pick(c.topics), c.pick(c.groups))
		}
		if c.random.IntN(10) == 0 {
			fmt.Fprintln(&text, "  password_env: PASSWORD")
		}
	}
	// Creating ACLs needs the broker secret. Later commands go without it, because no user's requests would be counted.
	c.env = []string{"XDG_CONFIG_HOME=" + c.brokers[0].Shared}
	c.command(b, "user", "apply", "-f", c.write(b, "users.yaml", text.String()))
	c.env = nil
}

func (c *cluster) write(b *testing.B, name, text string) (path string) {
	path = filepath.Join(c.dir, name)
	check(b, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// avro returns a version of a record's schema. All versions are compatible. Some refer to the subject "common".
func avro(record, version int, refers bool) schemas.Text {
	text := schemas.Text{Type: "AVRO"}
	fields := fmt.Sprintf(`{"name":"since_%d","type":"long","default":0}`, version)
	for i := range record % 13 {
		fields += fmt.Sprintf(`,{"name":"field_%d","type":["null","string"],"default":null}`, i)
	}
	if refers {
		fields += `,{"name":"origin","type":"Record0"}`
		text.References = []schemas.Reference{{Name: "Record0", Subject: "common", Version: 1}}
	}
	text.Schema = fmt.Sprintf(`{"type":"record","name":"Record%d","fields":[%s]}`, record, fields)
	return text
}

func (c *cluster) addSchemas(b *testing.B, longVersions int) {
	const atOnce = 16
	client, url := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: atOnce}, Timeout: time.Minute}, c.brokers[0].URL
	defer client.CloseIdleConnections()
	_, err := avro(0, 0, false).Register(client, url, "common")
	check(b, err)
	for version := range longVersions {
		id, err := avro(1, version, true).Register(client, url, "long")
		check(b, err)
		c.longIDs = append(c.longIDs, fmt.Sprint(id))
	}
	var all errgroup.Group
	all.SetLimit(atOnce)
	for i, subject := range c.subjects {
		versions, refers := c.few(5), c.random.IntN(4) == 0
		all.Go(func() (err error) {
			for version := 0; version < versions && err == nil; version++ {
				_, err = avro(2+i, version, refers).Register(client, url, subject)
			}
			return err
		})
	}
	check(b, all.Wait())
}

// addTransactions leaves one transaction open for each transactional id.
func (c *cluster) addTransactions(b *testing.B) {
	for _, id := range c.transactions {
		cl := rig.NewClient(b, c.brokers[0].Addr, kgo.TransactionalID(id), kgo.TransactionTimeout(15*time.Minute), kgo.ProducerLinger(0))
		check(b, cl.BeginTransaction())
		var records []*kgo.Record
		for range c.few(10) {
			records = append(records, &kgo.Record{Topic: c.pick(c.topics)})
		}
		check(b, cl.ProduceSync(b.Context(), records...).FirstErr())
		cl.Close()
	}
}

func check(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}
