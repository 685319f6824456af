package clients_test

import (
	"fmt"
	"testing"

	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

func TestSchemas_LookUpFindsTheOriginalOfAReprint(t *testing.T) {
	withSchemas(t, 1, func(t *testing.T, f *brokertest.Cluster) {
		const a, b, tags = "message A {}", "message B {}", "map<string, string> tags = 1;"
		order := func(parts string) string {
			return fmt.Sprintf(`{"schemaType":"PROTOBUF","schema":%q}`, `syntax = "proto3"; message Order {`+parts+"}")
		}
		u, reprint := fixture.Registry(f.Brokers[0]), order(tags+a+b)
		original := u.Register("s", order(a+b+tags))
		u.Want("POST /subjects/s", reprint, `~"id":`+original)
		u.Want("POST /subjects/s", order(a+tags+b), "!40403")
		u.Want("POST /subjects/s", order(tags+b+a), "!40403")

		own := u.Register("other", reprint)
		_, descriptor := u.Ask("GET /schemas/ids/"+own+"?format=serialized", "")
		// a descriptor's message indexes must match those in its sender's records
		u.Want("POST /subjects/s", descriptor, "!40403")

		if second := u.Register("s", order(a+tags+b)); second == original || second == own || own == original {
			t.Errorf("three meanings have the ids %s, %s and %s", original, second, own)
		}
		u.Want("POST /subjects/s", reprint, "!40403")
		u.Want("POST /subjects/s/versions", reprint, `{"id":`+own+"}")
		u.Want("POST /subjects/s", reprint, `~"id":`+own)
	})
}
