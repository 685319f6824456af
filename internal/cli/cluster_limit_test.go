package cli_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestClusterConfig_AnOperatorRemovesALimitThatKeepsEverybodyOut(t *testing.T) {
	t.Parallel()
	addr, secret := realBroker(t)
	holder, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		t.Fatal(err)
	}
	defer holder.Close()
	if err := holder.Ping(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"max.connections", "max.connections.per.ip"} {
		hf(t, "", "cluster", "config", "set", key+"=1", "-b", addr).want(t, 0)
		hf(t, "", "cluster", "config", "set", "--delete", key, "-b", addr, "-X", "broker.secret.file="+secret).want(t, 0, "was removed")
		hf(t, "", "topic", "list", "-b", addr).want(t, 0)
	}
}
