package clients_test

import (
	"fmt"
	"testing"

	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

const groupG, groupH, messageA = "optional group G = 1 {}", "optional group H = 2 {}", "message A {}"

func proto2Message(parts string) string {
	return fmt.Sprintf(`{"schemaType":"PROTOBUF","schema":%q}`, `syntax = "proto2"; message M {`+parts+"}")
}

func TestSchemas_ThePlaceOfAGroupCounts(t *testing.T) {
	withSchemas(t, 1, func(t *testing.T, f *brokertest.Cluster) {
		const tags, open = "map<string, string> tags = 3;", "extensions 1 to 9;"
		const extendG, extendH = "extend M {" + groupG + "}", "extend M {" + groupH + "}"
		u, seen := fixture.Registry(f.Brokers[0]), map[string]string{}
		for i, parts := range []string{
			messageA + groupG, groupG + messageA, groupG + groupH, groupH + groupG, groupG + tags, tags + groupG,
			open + extendG + messageA + extendH, open + extendG + extendH + messageA,
			open + "}" + extendG + messageA + extendH + "message B {", open + "}" + messageA + extendG + extendH + "message B {",
		} {
			id := u.Register(fmt.Sprint("text", i), proto2Message(parts))
			if other, is := seen[id]; is {
				t.Errorf("id %s is both %q and %q", id, other, parts)
			}
			seen[id] = parts
			_, descriptor := u.Ask("GET /schemas/ids/"+id+"?format=serialized", "")
			u.Want(fmt.Sprintf("POST /subjects/descriptor%d/versions", i), descriptor, `{"id":`+id+"}")
		}
		// the order in which Go's protobuf library prints this schema
		u.Want("POST /subjects/text0", proto2Message(groupG+messageA), `~"version":1`)
		u.Want("POST /subjects/text1", proto2Message(messageA+groupG), "!40403")
		u.Want("POST /subjects/text2", proto2Message(groupH+groupG), "!40403")
	})
}

func TestSchemas_AnIDWhoseSumLacksTheGroupsStays(t *testing.T) {
	// the id and fingerprint that release 0.3.0 gave to both texts
	const id, sum = "36530249", "5ccb4dcc5b2d6849faed4c37a305dd2d38bb572cd65db161960636d91615eb01"
	for stored, other := range map[string]string{groupG + messageA: messageA + groupG, messageA + groupG: groupG + messageA} {
		withSchemas(t, 1, func(t *testing.T, f *brokertest.Cluster) {
			u, text, names := fixture.Registry(f.Brokers[0]), proto2Message(stored), `"id":`+id+`,"sum":"`+sum+`"`
			u.Want("POST /holdfast/merge", `{"manner":"restore","schemas":[`+fixture.WithFields(text, names)+`]}`, `~"schemas":1`)
			u.Want("POST /subjects/s/versions", text, `{"id":`+id+"}")
			if u.Register("s", proto2Message(other)) == id {
				t.Errorf("%q has got the id of %q", other, stored)
			}
			u.Want("POST /subjects/s/versions", text, `{"id":`+id+"}")
			u.Want("POST /subjects/s", text, `~"id":`+id)
		})
	}
}
