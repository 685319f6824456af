package brokers_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// Besides opening a data directory of feature level 24, this checks that the schema fingerprints of all formats are
// unchanged.
func TestLevel24_Opens(t *testing.T) {
	brokertest.KeepInShort(t)
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.WithRegistry(brokertest.New(t, brokertest.Options{Brokers: 1, Seed: 2}))
		brokertest.Unpack(t, f.Brokers[0].Env.Disk, "testdata/level24/level24.tar.gz")
		f.StartAll()
		defer f.StopAll()
		u := fixture.Registry(f.Brokers[0])
		u.Want("GET /subjects", "", `["money","orders","proto"]`)
		for _, subject := range []string{"money", "orders", "proto", "json"} {
			_, stored := u.Ask("GET /subjects/"+subject+"/versions/1?deleted=true", "")
			u.Want("POST /subjects/"+subject+"?deleted=true", stored, stored)
		}
		u.Want("GET /config/orders", "", `{"compatibilityLevel":"FULL"}`)
		u.Want("GET /subjects/json/metadata?key=owner&value=shop&deleted=true", "", `~"version":1`)
		u.Want("GET /schemas/ids/41", "", "!40403")
		u.Want("POST /subjects/gone/versions", `{"schema":"\"long\"","id":41}`, "~stands for another schema")
	})
}

func TestLevel24_AClientsTopicOfThatNameGoesOnWorking(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.WithRegistry(brokertest.New(t, brokertest.Options{Brokers: 1, Seed: 2}))
		brokertest.Unpack(t, f.Brokers[0].Env.Disk, "testdata/level24/taken.tar.gz")
		f.StartAll()
		defer f.StopAll()
		c, u := f.Client(), fixture.Registry(f.Brokers[0])
		defer c.Close()
		f.Produce(c, kafka.SchemasTopic, 0, 10, 12)
		brokertest.WantValues(t, f.ReadAll(kafka.SchemasTopic, 0, 12), brokertest.Numbers(0, 12))
		u.Want("POST /subjects/a/versions", fixture.AvroRecord("A"), "~holdfast cluster upgrade")
		if said := f.Finalize(c) + brokertest.CheckOf(t, c, 1, "schemas").Reason; !strings.HasSuffix(said, "topic delete __schemas`") {
			t.Errorf("finalising, and health: %s", said)
		}
		if _, err := kadm.NewClient(c).DeleteTopic(t.Context(), kafka.SchemasTopic); err != nil {
			t.Fatal(err)
		}
		f.Finalize(c)
		u.Register("a", fixture.AvroRecord("A"))
	})
}
