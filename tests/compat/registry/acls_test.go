//go:build rig

package registry_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	saslplain "github.com/twmb/franz-go/pkg/sasl/plain"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/schemas"
)

// These are the users of the test with ACLs. The topics of the test begin with topicPrefix.
const producerUser, consumerUser, strangerUser, topicPrefix = "producer", "consumer", "stranger", "orders"

// A build registers all schemas. Producers and consumers have ACLs only for their topics, and none for the subjects
// that the schemas reference.
func TestClientsReadEachOtherWithACLs(t *testing.T) {
	clients := map[string]func(*testing.T, []job) []result{
		python:     client{python, schemas.Python(t.Context(), t, "testdata/client.py").Args}.do,
		javascript: client{javascript, []string{"node", buildScript(t), "confluent"}}.do,
		franz:      doWithFranz,
	}
	brokers := schemas.BrokersWithACLs(t, 3, producerUser, consumerUser, strangerUser)
	admin := kadm.NewClient(loggedIn(t, brokers[0], rig.User))
	var records []record
	for name := range clients {
		for _, format := range []string{avro, protobuf, jsonSchema} {
			records = append(records, registerInAdvance(t, admin, name, format, brokers[0]))
		}
	}
	for user, op := range map[string]kadm.ACLOperation{producerUser: kadm.OpWrite, consumerUser: kadm.OpRead} {
		acl := kadm.NewACLs().Topics(topicPrefix).ResourcePatternType(kadm.ACLPatternPrefixed).Operations(op).
			Allow("User:" + user).AllowHosts("*")
		created, err := admin.CreateACLs(t.Context(), acl)
		check(t, err)
		check(t, created[0].Err)
	}
	for i := range records {
		r := &records[i]
		sendAsProducer(t, &r.job, brokers[1], clients[r.writer])
		if id := binary.BigEndian.Uint32(r.job.Payload[1:]); id != r.builtID {
			t.Errorf("%s writes %s with the id %d, but the build has the id %d", r.writer, r.format, id, r.builtID)
		}
	}
	for name, do := range clients {
		for _, user := range []string{consumerUser, strangerUser} {
			var jobs []job
			for _, r := range records {
				r.job.Value, r.job.Registry, r.job.Login = "", brokers[2].URL, user+":"+rig.Password
				jobs = append(jobs, r.job)
			}
			for i, got := range do(t, jobs) {
				if r := records[i]; (got.Error == "" && isSame(t, got.Value, r.job.Value)) != (user == consumerUser) {
					t.Errorf("%s, as %s, reads %s of %s as %q: %s", name, user, r.format, r.writer, got.Value, got.Error)
				}
			}
		}
	}
}

func loggedIn(t *testing.T, b schemas.Broker, user string, options ...kgo.Opt) *kgo.Client {
	return rig.NewClient(t, b.Addr, append(options, kgo.SASL(saslplain.Auth{User: user, Pass: rig.Password}.AsMechanism()))...)
}

// registerInAdvance creates a topic, and registers its schema and the schema's import as the super user.
func registerInAdvance(t *testing.T, admin *kadm.Client, writer, format string, b schemas.Broker) record {
	r := record{variant: variant{format: format, shape: referring, isBuilt: true}, writer: writer}
	j, customer := r.newJob(t, writer+format)
	j.Topic = topicPrefix + j.Topic
	_, err := admin.CreateTopic(t.Context(), 1, 3, nil, j.Topic)
	check(t, err)
	registry := strings.Replace(b.URL, "//", fmt.Sprintf("//%s:%s@", rig.User, rig.Password), 1)
	_, err = customer.Register(http.DefaultClient, registry, url.PathEscape(j.Schema.References[0].Subject))
	check(t, err)
	r.builtID, err = j.Schema.Register(http.DefaultClient, registry, j.Topic+"-value")
	check(t, err)
	r.job = j
	return r
}

// sendAsProducer serializes and produces the job's value. It sets the job's payload to what the consumer then
// fetches from the topic.
func sendAsProducer(t *testing.T, j *job, b schemas.Broker, do func(*testing.T, []job) []result) {
	j.Registry, j.Login = b.URL, producerUser+":"+rig.Password
	got := do(t, []job{*j})[0]
	if got.Error != "" {
		t.Fatalf("serialize for %s: %s", j.Topic, got.Error)
	}
	ctx, cancel := context.WithTimeout(t.Context(), rig.Limit(time.Minute))
	defer cancel()
	check(t, loggedIn(t, b, producerUser).ProduceSync(ctx, &kgo.Record{Topic: j.Topic, Value: got.Payload}).FirstErr())
	fetches := loggedIn(t, b, consumerUser, kgo.ConsumeTopics(j.Topic)).PollFetches(ctx)
	check(t, fetches.Err())
	j.Payload = fetches.Records()[0].Value
}
