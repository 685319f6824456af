package brokers_test

import (
	"fmt"
	"testing"
)

func TestSchemas_LookUpFindsTheOriginalOfAReprint(t *testing.T) {
	withSchemas(t, 1, func(t *testing.T, f *flock) {
		const a, b, tags = "message A {}", "message B {}", "map<string, string> tags = 1;"
		order := func(parts string) string {
			return fmt.Sprintf(`{"schemaType":"PROTOBUF","schema":%q}`, `syntax = "proto3"; message Order {`+parts+"}")
		}
		u, reprint := f.boxes[0].registry(), order(tags+a+b)
		original := u.register("s", order(a+b+tags))
		u.want("POST /subjects/s", reprint, `~"id":`+original)
		u.want("POST /subjects/s", order(a+tags+b), "!40403")
		u.want("POST /subjects/s", order(tags+b+a), "!40403")

		own := u.register("other", reprint)
		_, descriptor := u.ask("GET /schemas/ids/"+own+"?format=serialized", "")
		// a descriptor's message indexes must match those in its sender's records
		u.want("POST /subjects/s", descriptor, "!40403")

		if second := u.register("s", order(a+tags+b)); second == original || second == own || own == original {
			t.Errorf("three meanings have the ids %s, %s and %s", original, second, own)
		}
		u.want("POST /subjects/s", reprint, "!40403")
		u.want("POST /subjects/s/versions", reprint, `{"id":`+own+"}")
		u.want("POST /subjects/s", reprint, `~"id":`+own)
	})
}
