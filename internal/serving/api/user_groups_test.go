package api_test

import (
	"crypto/ed25519"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
)

var tokenKey = jose.JSONWebKey{Key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), KeyID: "k"}

// startWithGroups starts a broker that enforces ACLs and accepts tokens. Group:pay may use the topic t and the
// consumer group g, and Group:temps is denied the topic t. The connection is a super user's.
func startWithGroups(t *testing.T) (*live, *conn) {
	l := newRuled(t, config.Setting{Key: "listener.name.sasl_plaintext.sasl.enabled.mechanisms", Value: "PLAIN,OAUTHBEARER"},
		config.Setting{Key: "sasl.oauthbearer.jwks.endpoint.url", Value: "file:///keys.json"},
		config.Setting{Key: "sasl.oauthbearer.expected.audience", Value: "kafka"},
		config.Setting{Key: "sasl.oauthbearer.expected.issuer", Value: "us"},
		config.Setting{Key: config.GroupsClaimKey, Value: "groups"}, config.Setting{Key: "audit.log.file", Value: "/audit.log"})
	keys, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{tokenKey.Public()}})
	if err == nil {
		err = vfs.WriteFile(l.ground.FS, "/keys.json", keys)
	}
	if err != nil {
		t.Fatal(err)
	}
	l.start()
	boss := l.as("boss")
	boss.createTopic("t", 1)
	grant(boss, "Group:pay", "*", []aclGrant{onTopic(mayWrite, "t"), onTopic(mayRead, "t"), onTopic(kmsg.ACLOperationCreate, "new"),
		{kind: kmsg.ACLResourceTypeGroup, name: "g", op: mayRead}})
	grant(boss, "User:ann", "*", []aclGrant{onTopic(mayWrite, "t")})
	deny := kmsg.NewPtrCreateACLsRequest()
	deny.Version, deny.Creations = 3, []kmsg.CreateACLsRequestCreation{{ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "t",
		ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: "Group:temps", Host: "*", Operation: kmsg.ACLOperationAll,
		PermissionType: kmsg.ACLPermissionTypeDeny}}
	ask[*kmsg.CreateACLsResponse](boss, deny)
	boss.setSecurity("enforce")
	return l, boss
}

// showToken authenticates as the user, or does so again. Nil groups leave the claim out.
func (c *conn) showToken(user string, groups []string) {
	c.t.Helper()
	time.Sleep(2 * time.Second) // The broker limits how often a client may authenticate again.
	claims := map[string]any{"sub": user, "aud": "kafka", "iss": "us", "exp": time.Now().Unix() + 3600}
	if groups != nil {
		claims["groups"] = groups
	}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: tokenKey}, nil)
	if err != nil {
		c.t.Fatal(err)
	}
	token, err := jwt.Signed(signer).Claims(claims).Serialize()
	c.say(handshake(1, "OAUTHBEARER"))
	p := ask[*kmsg.SASLAuthenticateResponse](c, authenticate(1, "n,,\x01auth=Bearer "+token+"\x01\x01"))
	if err != nil || p.ErrorCode != 0 || len(p.SASLAuthBytes) > 0 {
		c.t.Fatalf("the token is refused: %v, %+v", err, p)
	}
}

func TestUserGroups_FollowEachAuthentication(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, boss := startWithGroups(t)
		defer l.stop()
		defer boss.c.Close()
		eve, ann, annByPassword := l.dialAt(ruledAddress), l.dialAt(ruledAddress), l.as("ann")
		defer eve.c.Close()
		defer ann.c.Close()
		defer annByPassword.c.Close()
		writes := func(c *conn) bool {
			return ask[*kmsg.ProduceResponse](c, produceTo(9, -1, "t", one("a"))).Topics[0].Partitions[0].ErrorCode == 0
		}
		for _, c := range []struct {
			groups   []string
			eve, ann bool
		}{{[]string{"pay"}, true, true}, {[]string{"pay", "temps"}, false, false}, {[]string{}, false, true}, {nil, false, false},
			{[]string{"pay"}, true, true}} {
			eve.showToken("eve", c.groups)
			ann.showToken("ann", c.groups)
			if e, a, p := writes(eve), writes(ann), writes(annByPassword); e != c.eve || a != c.ann || !p {
				t.Errorf("groups %#v: eve writes: %t, ann: %t, ann with a password: %t", c.groups, e, a, p)
			}
		}
		eve.createTopic("new", 1)
		time.Sleep(5 * time.Second)
		log, err := vfs.ReadFile(l.ground.FS, "/audit.log", 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		for text, want := range map[string]int{
			`"result":"allowed","principal":"User:eve","group":"Group:pay"`:               2, // the first write, and the new topic
			`"result":"allowed","principal":"User:ann"`:                                   0,
			`"result":"refused","principal":"User:ann","group":"Group:temps"`:             2,
			`"event":"change","result":"done","principal":"User:eve","group":"Group:pay"`: 1,
			`no complete list of groups`:                                                  2,
		} {
			if got := strings.Count(string(log), text); got != want {
				t.Errorf("%d lines with %s in\n%s", got, text, log)
			}
		}
	})
}

// An incremental fetch reads only partitions that have changed, so it must notice new groups by itself.
func TestUserGroups_ReachAnOpenFetchSession(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, boss := startWithGroups(t)
		defer l.stop()
		defer boss.c.Close()
		eve := l.dialAt(ruledAddress)
		defer eve.c.Close()
		eve.showToken("eve", []string{"pay"})
		q := fetchFrom(0, func(q *kmsg.FetchRequest) { q.MaxWaitMillis, q.SessionEpoch = 0, 0 })
		q.SessionID, q.Topics = ask[*kmsg.FetchResponse](eve, q).SessionID, nil
		next := func() []kmsg.FetchResponseTopic {
			q.SessionEpoch++
			return ask[*kmsg.FetchResponse](eve, q).Topics
		}
		if got := append(next(), next()...); q.SessionID == 0 || len(got) > 0 {
			t.Fatalf("session %d: %+v", q.SessionID, got)
		}
		eve.showToken("eve", []string{})
		if got := next(); len(got) != 1 || kafka.ErrorCode(got[0].Partitions[0].ErrorCode) != kafka.ErrTopicAuthorizationFailed {
			t.Errorf("without the group: %+v", got)
		}
	})
}

func TestUserGroups_DecideWhatAPatternMatches(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, boss := startWithGroups(t)
		defer l.stop()
		defer boss.c.Close()
		eve := l.dialAt(ruledAddress)
		defer eve.c.Close()
		find := kmsg.NewPtrFindCoordinatorRequest()
		find.CoordinatorKey = "g"
		ask[*kmsg.FindCoordinatorResponse](boss, find)
		q := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		q.Version, q.Group, q.MemberID, q.RebalanceTimeoutMillis, q.SubscribedTopicRegex = 1, "g", "m", 60_000, new("t.*")
		q.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		for _, groups := range [][]string{{"pay"}, {"pay", "temps"}, {"pay"}} {
			eve.showToken("eve", groups)
			for range 10 {
				p := ask[*kmsg.ConsumerGroupHeartbeatResponse](eve, q)
				if p.ErrorCode == 0 {
					q.MemberEpoch = p.MemberEpoch
				}
				if p.Assignment != nil {
					q.Topics = q.Topics[:0]
					for _, x := range p.Assignment.Topics {
						q.Topics = append(q.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: x.TopicID, Partitions: x.Partitions})
					}
				}
				time.Sleep(2 * time.Second)
			}
			if assigned := len(q.Topics) == 1; assigned == slices.Contains(groups, "temps") {
				t.Errorf("groups %v: the member has %v", groups, q.Topics)
			}
		}
	})
}

func TestUserGroups_ValidatingAnUndeleteIsNotAuditedAsADeletion(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, boss := startWithGroups(t)
		defer l.stop()
		defer boss.c.Close()
		eve := l.dialAt(ruledAddress)
		defer eve.c.Close()
		q := undeleting(boss.createTopic("old", 1), "new")
		boss.deleteTopic("old")
		grant(boss, "Group:pay", "*", []aclGrant{onCluster(mayAlter), onTopic(mayDelete, "old"), onTopic(mayRead, "old")})
		eve.showToken("eve", []string{"pay"})
		for _, q.ValidateOnly = range []bool{true, false} {
			code := ask[*kmsg.CreateTopicsResponse](eve, q).Topics[0].ErrorCode
			time.Sleep(5 * time.Second)
			log, err := vfs.ReadFile(l.ground.FS, "/audit.log", 1<<20)
			if code != 0 || err != nil || strings.Contains(string(log), `"operation":"DELETE"`) == q.ValidateOnly {
				t.Errorf("validate only: %t, error code %d, %v:\n%s", q.ValidateOnly, code, err, log)
			}
		}
	})
}
