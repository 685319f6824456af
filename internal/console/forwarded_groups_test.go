package console_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/internal/node"
	"holdfast/internal/ops"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/schema"
	"holdfast/internal/security/access"
	"holdfast/internal/security/auth"
	"holdfast/internal/serving/admin"
	"holdfast/tests/harness/flock"
)

// startEnforcing starts three brokers that enforce ACLs, and returns the host of the first broker's console.
func startEnforcing(t *testing.T) (first admin.Host, stop func()) {
	world := env.NewTest(1)
	secret, nodes, hosts := auth.NewSecret(world.Rand), make([]*node.Node, 3), make([]admin.Host, 3)
	var all sync.WaitGroup
	for i := range nodes {
		name := fmt.Sprint("broker", i+1)
		ground := world.Host(name, uint64(i)+10)
		all.Go(func() {
			sources := config.Sources{Hostname: name, Flags: []config.Setting{{Key: "node.id", Value: fmt.Sprint(i + 1)},
				{Key: "listeners", Value: "PLAINTEXT://" + name + ":9092"}, {Key: "admin.listen", Value: name + ":9644"},
				{Key: "bootstrap", Value: "broker1:9092,broker2:9092,broker3:9092"}, {Key: "super.users", Value: "User:root"},
				{Key: "authorizer.class.name", Value: "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}}}
			var err error
			nodes[i], err = flock.Start(context.Background(), sources, node.Options{Env: ground.Env, DataDir: "/data", Secret: secret,
				Console: func(h admin.Host) admin.Console { hosts[i] = h; return nil }})
			if err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	time.Sleep(3 * time.Second)
	return hosts[0], func() {
		for _, n := range nodes {
			if n != nil {
				flock.Abandon(n)
			}
		}
		time.Sleep(time.Minute) // let the clients' timers expire
	}
}

// The groups of a console user count on every broker, and at the leader of the schema registry.
func TestUserGroups_AreForwarded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host, stop := startEnforcing(t)
		defer stop()
		if t.Failed() {
			return
		}
		as := func(user kafka.Principal, groups access.UserGroups, broker int) *kgo.Client {
			cl, err := kgo.NewClient(kgo.SeedBrokers("broker1:9092"), kgo.Dialer(func(ctx context.Context, _, at string) (net.Conn, error) {
				if broker > 0 {
					at = fmt.Sprintf("broker%d:9092", broker)
				}
				return host.Dial(ctx, at, admin.User{Principal: user, Groups: groups}, netip.MustParseAddrPort("192.0.2.7:1"))
			}), kgo.ClientID("holdfast-console"))
			if err != nil {
				t.Fatal(err)
			}
			return cl
		}
		root := kadm.NewClient(as("User:root", "", 0))
		defer root.Close()
		_, err := root.CreateTopic(t.Context(), 1, 3, nil, "t")
		made, aclErr := root.CreateACLs(t.Context(), kadm.NewACLs().Topics("t").ResourcePatternType(kadm.ACLPatternLiteral).
			Operations(kadm.OpAll).Allow("Group:pay").AllowHosts("*").Deny("Group:temps").DenyHosts("*"))
		if err != nil || aclErr != nil || made[0].Err != nil {
			t.Fatal(err, aclErr, made)
		}
		time.Sleep(time.Second)
		most := []string{"pay"}
		for i := range 300 {
			most = append(most, fmt.Sprintf("%098d", i))
		}
		for groups, want := range map[access.UserGroups]bool{"": false, access.NewUserGroups(most, false): true,
			access.NewUserGroups([]string{"pay", "temps"}, false): false, access.NewUserGroups([]string{"pay"}, true): false} {
			for broker := 1; broker <= 3; broker++ {
				cl := as("User:ann", groups, broker)
				topics, err := kadm.NewClient(cl).ListTopics(t.Context())
				answer, callErr := (&ops.Conn{Client: cl}).CallSchemas(t.Context(),
					schema.Call{Method: "POST", Target: "/subjects/t-value/versions", Body: []byte(`{"schema":"\"int\""}`)})
				cl.Close()
				if err != nil || topics.Has("t") != want || want && (callErr != nil || answer.Code != 0) || !want && answer.Code !=
					schema.Forbidden ||
					groups.IsIncomplete() && !strings.Contains(string(answer.Body), "no complete list of groups") {
					t.Errorf("groups %.30q at broker %d: topics %v, %v; registry %s, %v", groups, broker, topics.Names(), err, answer.Body,
						callErr)
				}
			}
		}
	})
}

// Whichever broker deletes a topic for a console user records the display name beside the unchanged principal.
func TestDisplayName_IsRecordedWithADeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host, stop := startEnforcing(t)
		defer stop()
		for broker := 1; broker <= 3 && !t.Failed(); broker++ {
			at, user := fmt.Sprintf("broker%d:9092", broker), admin.User{Principal: "User:root", DisplayName: "Ann (Payments)"}
			cl, err := kgo.NewClient(kgo.SeedBrokers(at), kgo.Dialer(func(ctx context.Context, _, _ string) (net.Conn, error) {
				return host.Dial(ctx, at, user, netip.MustParseAddrPort("192.0.2.7:1"))
			}), kgo.ClientID("holdfast-console"))
			if err != nil {
				t.Fatal(err)
			}
			_, createErr := kadm.NewClient(cl).CreateTopic(t.Context(), 1, 3, nil, "t")
			_, deleteErr := kadm.NewClient(cl).DeleteTopic(t.Context(), "t")
			time.Sleep(time.Second)
			kept, err := ops.Deletions(t.Context(), &ops.Conn{Client: cl})
			cl.Close()
			if all := kept.Topics; len(all) != broker || all[broker-1].By != user.Principal || all[broker-1].ByName != user.DisplayName {
				t.Errorf("broker %d: %+v, %v", broker, all, errors.Join(createErr, deleteErr, err))
			}
		}
	})
}
