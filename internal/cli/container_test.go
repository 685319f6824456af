package cli_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"holdfast/internal/config"
	"holdfast/internal/node"
	"holdfast/internal/platform/env"
	"holdfast/tests/harness/brokertest"
)

func TestContainer_UsersOfVariablesLogInOnBothPorts(t *testing.T) {
	dir, first, second := t.TempDir(), freeAddress(), freePort()
	secret := filepath.Join(dir, "broker.secret")
	sources := config.Sources{Env: strings.Fields("HOLDFAST_ADMIN_LISTEN= KAFKA_CFG_LISTENERS=SASL_PLAINTEXT://" + first +
		" KAFKA_CLIENT_USERS=boss,shop KAFKA_CLIENT_PASSWORDS=of-boss,of-shop")}
	addPort := func(o *node.Options) {
		o.Config.Container.SecondAddresses["SASL_PLAINTEXT"] = config.Endpoint{Host: "127.0.0.1", Port: second}
	}
	brokertest.StartNode(t, sources, node.Options{Env: env.NewReal(), DataDir: filepath.Join(dir, "data"),
		UserSecret: secret}, addPort)
	getsIn := func(address string, login ...kgo.Opt) bool {
		cl, err := kgo.NewClient(append(login, kgo.SeedBrokers(address), kgo.RequestRetries(0))...)
		if err != nil {
			t.Fatal(err)
		}
		defer cl.Close()
		return cl.Ping(t.Context()) == nil
	}
	as := func(user, password string) kgo.Opt {
		return kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism())
	}
	got := fmt.Sprint(getsIn(first, as("boss", "of-boss")), getsIn(first, as("boss", "of-shop")), getsIn(loopback(second)),
		getsIn(loopback(second), kgo.SASL(scram.Auth{User: "shop", Pass: "of-shop"}.AsSha256Mechanism())))
	if got != "true false false true" {
		t.Errorf("right password, wrong one, none on the second port, right one there: %s", got)
	}
	hf(t, "", "user", "create", "boss", "-b", first, "-X", "broker.secret.file="+secret).want(t, 0)
	await(t, "the cluster's user outranks the variable", func() bool { return !getsIn(first, as("boss", "of-boss")) })
}
