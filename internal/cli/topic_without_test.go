package cli_test

import (
	"os"
	"path/filepath"
	"sync"
	"testing"

	"holdfast/internal/config"
)

func TestRecover_WithoutGivesUpALostReplicaOnlyWhereRecordsAreMissing(t *testing.T) {
	line := config.Setting{Key: "min.insync.replicas", Value: "1"}
	c := startTrio(t, line, line, line)
	run := func(input string, words ...string) result {
		return hf(t, input, append(words, "-b", c.addresses[0])...)
	}
	recoverWithout := func(broker string) result {
		return run("", "topic", "recover", "orders", "-p", "0", "--without", broker, "--reason", "fire", "--execute")
	}
	c.await("cluster health", "healthy: 3 brokers")
	run("", "topic", "create", "orders", "-p", "1", "-r", "2").want(t, 0)
	c.await("topic move orders --to 1,3 --yes --wait 1m", "it is on brokers [1 3]")
	run("a\nb\n", "produce", "orders").want(t, 0)
	c.stop(2, forever)
	c.await("cluster health", "1 with a replica not in sync")
	recoverWithout("1").want(t, 1, "that replica is in sync")
	recoverWithout("3").want(t, 1, "knows of no missing record")
	c.stop(1, 0)
	c.stop(0, forever)
	if err := os.RemoveAll(filepath.Join(c.dir, "0", "orders-0")); err != nil {
		t.Fatal(err)
	}
	var starts sync.WaitGroup
	starts.Go(func() { c.start(0) })
	starts.Go(func() { c.start(1) })
	starts.Wait()
	c.await("topic recover orders -p 0", "offsets 0 to 1", "--without 3")
	run("", "topic", "alter", "orders", "-r", "1").want(t, 1, "may have the only good copy")
	c.await("topic recover orders -p 0 --without 3 --reason fire --execute", "continues without offsets 0 to 1")
}
