package schemas

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
)

// Broker is a Holdfast broker process with its schema registry listener enabled.
type Broker struct {
	rig.Place
	Process *rig.Process
	URL     string
}

// Brokers starts a cluster of n brokers with the schema registry enabled, and waits until all are ready. `settings` are
// further settings of each broker, as KEY=VALUE.
func Brokers(tb testing.TB, n int, settings ...string) []Broker {
	tb.Helper()
	return start(tb, n, func(p *rig.Place) { p.Set = append(p.Set, settings...) })
}

// BrokersWithACLs is like Brokers, but the brokers enforce ACLs. Each user logs in with SASL/PLAIN or HTTP Basic and
// the password rig.Password. The user rig.User is a super user.
func BrokersWithACLs(tb testing.TB, n int, users ...string) []Broker {
	tb.Helper()
	jaas := "org.apache.kafka.common.security.plain.PlainLoginModule required"
	for _, user := range append(users, rig.User) {
		jaas += fmt.Sprintf(" user_%s=%q", user, rig.Password)
	}
	return start(tb, n, func(p *rig.Place) {
		p.Listeners = "SASL_PLAINTEXT://" + p.Addr
		p.Set = append(p.Set, "sasl.enabled.mechanisms=PLAIN", "sasl.plain.without.encryption=true", "super.users=User:"+rig.User,
			"listener.name.sasl_plaintext.plain.sasl.jaas.config="+jaas+";",
			"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")
	})
}

func start(tb testing.TB, n int, configure func(*rig.Place)) []Broker {
	tb.Helper()
	places, err := rig.Cluster(rig.TempDir(tb), n)
	if err != nil {
		tb.Fatal(err)
	}
	var brokers []Broker
	for _, p := range places {
		configure(&p)
		addr := fmt.Sprint("127.0.0.1:", rig.FreePort(tb))
		p.Set = append(p.Set, "schema.registry.listen="+addr)
		brokers = append(brokers, Broker{p, rig.StartBroker(tb, rig.Holdfast{}, p), "http://" + addr})
	}
	for _, b := range brokers {
		if err := rig.WaitReady(rig.Holdfast{}, b.Place, b.Process, rig.Limit(time.Minute)); err != nil {
			tb.Fatal(err)
		}
	}
	return brokers
}

// Text is the JSON body of a request that registers a schema.
type Text struct {
	Type       string      `json:"schemaType"`
	Schema     string      `json:"schema"`
	References []Reference `json:"references,omitzero"`
}

// Reference points to another registered schema, by subject and version.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// Register registers the schema under `subject` at the registry `url`, and returns the schema's id.
func (t Text) Register(client *http.Client, url, subject string) (uint32, error) {
	body, err := json.Marshal(t)
	if err != nil {
		return 0, err
	}
	answer, err := client.Post(url+"/subjects/"+subject+"/versions", "application/json", bytes.NewReader(body))
	if err != nil {
		return 0, err
	}
	defer answer.Body.Close()
	if body, err = io.ReadAll(answer.Body); err != nil {
		return 0, err
	}
	if answer.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("register %s at %s: %s: %.500s", subject, url, answer.Status, body)
	}
	var given struct{ ID uint32 }
	err = json.Unmarshal(body, &given)
	return given.ID, err
}
