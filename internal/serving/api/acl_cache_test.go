package api_test

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// A connection caches authorization decisions, but an ACL change must take effect on its very next request.
func TestRights_CountForTheNextRequest(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := startRuled(t)
		defer l.stop()
		boss, ann := l.as("boss"), l.as("ann")
		defer boss.c.Close()
		defer ann.c.Close()
		boss.createTopic("t", 1)
		boss.setSecurity("enforce")
		write, read := produceTo(9, -1, "t", one("a")), fetchFrom(0, func(q *kmsg.FetchRequest) { q.MaxWaitMillis = 0 })
		remove := kmsg.NewPtrDeleteACLsRequest()
		remove.Version = 3
		remove.Filters = []kmsg.DeleteACLsRequestFilter{{ResourceType: 1, ResourcePatternType: 1, Operation: 1, PermissionType: 1}}
		for round := range 3 {
			for _, allowed := range []bool{false, true} {
				if allowed {
					grant(boss, "User:ann", "*", []aclGrant{onTopic(mayWrite, "t"), onTopic(mayRead, "t")})
				} else {
					ask[*kmsg.DeleteACLsResponse](boss, remove)
				}
				want := kafka.ErrTopicAuthorizationFailed
				if allowed {
					want = kafka.ErrNone
				}
				for range 2 {
					wrote := kafka.ErrorCode(ask[*kmsg.ProduceResponse](ann, write).Topics[0].Partitions[0].ErrorCode)
					got := kafka.ErrorCode(ask[*kmsg.FetchResponse](ann, read).Topics[0].Partitions[0].ErrorCode)
					if wrote != want || got != want {
						t.Errorf("round %d, allowed %v: produce %v, fetch %v", round, allowed, wrote, got)
					}
				}
			}
		}
	})
}

// A topic without ACLs is accessible only with allow.everyone.if.no.acl.found=true. An ACL for another principal
// denies access in either case, except to super users.
func TestRights_WhereNoRuleNamesATopic(t *testing.T) {
	for _, open := range []string{"true", "false"} {
		bubble(t, func(t *testing.T) {
			l := startRuled(t, config.Setting{Key: "allow.everyone.if.no.acl.found", Value: open})
			defer l.stop()
			boss, ann := l.as("boss"), l.as("ann")
			defer boss.c.Close()
			defer ann.c.Close()
			boss.createTopic("t", 1)
			boss.setSecurity("enforce")
			write := func(c *conn) kafka.ErrorCode {
				return kafka.ErrorCode(ask[*kmsg.ProduceResponse](c, produceTo(9, -1, "t", one("a"))).Topics[0].Partitions[0].ErrorCode)
			}
			if code := write(ann); (code == kafka.ErrNone) != (open == "true") {
				t.Errorf("open is %s, and no rule names the topic: %v", open, code)
			}
			grant(boss, "User:bob", "*", []aclGrant{onTopic(mayRead, "t")})
			if code := write(ann); code != kafka.ErrTopicAuthorizationFailed {
				t.Errorf("open is %s, and a rule names the topic: %v", open, code)
			}
			if code := write(boss); code != kafka.ErrNone {
				t.Errorf("open is %s, a super user: %v", open, code)
			}
		})
	}
}

// Measures a consumer's Fetch of 1,000 partitions, with and without ACL enforcement.
func BenchmarkFetch_ManyPartitions(b *testing.B) {
	for _, mode := range []string{"off", "enforce"} {
		b.Run(mode, func(b *testing.B) {
			const partitions = 1000
			l := startRuled(b)
			defer l.stop()
			boss, ann := l.as("boss"), l.as("ann")
			defer boss.c.Close()
			defer ann.c.Close()
			boss.createTopic("t", partitions)
			grant(boss, "User:ann", "*", []aclGrant{onTopic(mayRead, "t")})
			for i := range 100 {
				grant(boss, fmt.Sprint("User:app-", i), "*", []aclGrant{onTopic(mayRead, fmt.Sprint("t", i))})
			}
			boss.setSecurity(mode)
			q := fetchFrom(0, func(q *kmsg.FetchRequest) {
				q.MaxWaitMillis = 0
				for i := int32(1); i < partitions; i++ {
					p := q.Topics[0].Partitions[0]
					p.Partition = i
					q.Topics[0].Partitions = append(q.Topics[0].Partitions, p)
				}
			})
			for b.Loop() {
				ask[*kmsg.FetchResponse](ann, q)
			}
		})
	}
}
