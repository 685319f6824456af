package brokers_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/protocol/kafka"
)

// Besides opening a data directory of feature level 24, this checks that the schema fingerprints of all formats are
// unchanged.
func TestLevel24_Opens(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 2, 1).withRegistry()
		unpackKept(t, f.boxes[0].ground.Disk, "testdata/level24/level24.tar.gz")
		f.startAll()
		defer f.stopAll()
		u := f.boxes[0].registry()
		u.want("GET /subjects", "", `["money","orders","proto"]`)
		for _, subject := range []string{"money", "orders", "proto", "json"} {
			_, stored := u.ask("GET /subjects/"+subject+"/versions/1?deleted=true", "")
			u.want("POST /subjects/"+subject+"?deleted=true", stored, stored)
		}
		u.want("GET /config/orders", "", `{"compatibilityLevel":"FULL"}`)
		u.want("GET /subjects/json/metadata?key=owner&value=shop&deleted=true", "", `~"version":1`)
		u.want("GET /schemas/ids/41", "", "!40403")
		u.want("POST /subjects/gone/versions", `{"schema":"\"long\"","id":41}`, "~stands for another schema")
	})
}

func TestLevel24_AClientsTopicOfThatNameGoesOnWorking(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 2, 1).withRegistry()
		unpackKept(t, f.boxes[0].ground.Disk, "testdata/level24/taken.tar.gz")
		f.startAll()
		defer f.stopAll()
		c, u := f.client(), f.boxes[0].registry()
		defer c.Close()
		f.produce(c, kafka.SchemasTopic, 0, 10, 12)
		wantValues(t, f.readAll(kafka.SchemasTopic, 0, 12), numbers(0, 12))
		u.want("POST /subjects/a/versions", avroRecord("A"), "~holdfast cluster upgrade")
		if said := f.finalize(c) + checkOf(t, c, 1, "schemas").Reason; !strings.HasSuffix(said, "topic delete __schemas`") {
			t.Errorf("finalising, and health: %s", said)
		}
		if _, err := kadm.NewClient(c).DeleteTopic(t.Context(), kafka.SchemasTopic); err != nil {
			t.Fatal(err)
		}
		f.finalize(c)
		u.register("a", avroRecord("A"))
	})
}
