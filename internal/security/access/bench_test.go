package access

import (
	"fmt"
	"testing"

	"holdfast/internal/protocol/kafka"
)

// Measures the authorization cost per topic of a Produce or Fetch request. Decisions are not cached between
// requests, so that ACL changes take effect at once.
func BenchmarkDecide(b *testing.B) {
	for _, size := range []int{10, 1_000, 100_000} {
		e := None().Edit()
		for i := range size {
			e.Add(allow(fmt.Sprintf("team-%d-orders", i), Pattern(int(Literal)+i%2), kafka.Principal(fmt.Sprintf("User:app-%d", i)), Write))
		}
		rules := e.Rules()
		for name, host := range map[string]string{"IPv4": "10.0.0.7", "IPv6": "fd00::7"} {
			b.Run(fmt.Sprintf("%d/%s", size, name), func(b *testing.B) {
				q := Request{Principal: "User:app-4", Host: host, Operation: Write, Resource: Topic, Name: "team-4-orders"}
				b.ReportAllocs()
				for b.Loop() {
					if rules.Decide(q) != Allowed {
						b.Fatal("refused")
					}
				}
			})
		}
	}
}
