package brokers_test

import (
	"testing"

	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// Besides opening a data directory of feature level 24, this checks that the schema fingerprints of all formats are
// unchanged.
func TestLevel24_Opens(t *testing.T) {
	brokertest.KeepInShort(t)
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.WithRegistry(brokertest.New(t, brokertest.Options{Brokers: 1, Seed: 2}))
		f.Unpack("testdata/level24/level24.tar.gz")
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
