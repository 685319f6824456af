//go:build unix

package cli_test

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"holdfast/internal/config"
)

// No broker knows of corruption in data that has not been read. `topic recover` says so, and the command that it
// suggests finds the corruption.
func TestRecover_VouchesForNothingUnread(t *testing.T) {
	t.Parallel()
	dir, noScrub := filepath.Join(t.TempDir(), "data"), "--set=scrub.bytes.per.second=0"
	cmd, address := brokerProcess(t, dir, "127.0.0.1:0", noScrub)
	b := txnBroker{t, address}
	b.run("", "topic create t -p 1").want(t, 0)
	for _, value := range []string{"first", "precious", "last"} {
		b.run(value+"\n", "produce t -z none").want(t, 0)
	}
	end(t, cmd)
	name := filepath.Join(dir, "t-0", "00000000000000000000.log")
	all, err := os.ReadFile(name)
	if err == nil {
		err = os.WriteFile(name, bytes.Replace(all, []byte("precious"), []byte("PRECIOUS"), 1), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	cmd, b.address = brokerProcess(t, dir, "127.0.0.1:0", noScrub)
	defer end(t, cmd)

	unread := b.run("", "topic recover t -p 0")
	unread.want(t, 1, "unknown")
	advice := regexp.MustCompile("`holdfast (consume .*) > /dev/null`").FindStringSubmatch(unread.err)
	if advice == nil || strings.Contains(unread.err, "nothing to recover") {
		t.Fatal(unread.err)
	}
	c, done := newCall(""), make(chan int, 1)
	go func() { done <- c.run(t, strings.Fields(advice[1]+" -b "+b.address)...) }()
	c.err.wait(t, "cannot read the next records")
	b.run("", "topic recover t -p 0").want(t, 0, "Missing: offset 1", "not listed")
	b.run("", "topic recover t -p 0 --reason rot --yes").want(t, 0, "continues without offset 1", "not listed")
	if code := <-done; code != 0 {
		t.Errorf("status %d: %s", code, c.err)
	}
}

// Consuming one partition works even if another partition of the topic is unreadable. The advice of `topic recover`
// relies on this.
func TestConsume_WaitsOnlyForItsPartitions(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	cmd, address := brokerProcess(t, dir, "127.0.0.1:0")
	b := txnBroker{t, address}
	b.run("", "topic create t -p 2").want(t, 0)
	b.run("whole\n", "produce t -p 0").want(t, 0)
	b.run("gone\n", "produce t -p 1").want(t, 0)
	end(t, cmd)
	if err := os.RemoveAll(filepath.Join(dir, "t-1")); err != nil {
		t.Fatal(err)
	}
	cmd, b.address = brokerProcess(t, dir, "127.0.0.1:0")
	defer end(t, cmd)

	for _, flags := range []string{"-o :end", "-o :end --read-committed", "-n 1", "-o @2020-01-01:end"} {
		b.run("", "consume t -p 0 -f <%v> "+flags).want(t, 0, "<whole>")
	}
	c, done := newCall(""), make(chan int, 1)
	go func() { done <- c.run(t, strings.Fields("consume t -p 1 -o :end -b "+b.address)...) }()
	c.err.wait(t, "topic t partition 1")
	b.run("", "topic recover t -p 1 --reason rm --yes").want(t, 0)
	<-done
}

func TestConsume_ReadsBesideAPartitionWithoutALeader(t *testing.T) {
	line := config.Setting{Key: "min.insync.replicas", Value: "1"}
	c := startTrio(t, line, line, line)
	c.await("cluster health", "healthy: 3 brokers")
	b := txnBroker{t, c.addresses[0]}
	b.run("", "topic create t -p 2 -r 1").want(t, 0)
	c.await("topic move t -p 0 --to 1 --yes --wait 1m", "brokers [1]")
	c.await("topic move t -p 1 --to 3 --yes --wait 1m", "brokers [3]")
	b.run("whole\n", "produce t -p 0").want(t, 0)
	c.stop(2, forever)
	c.await("cluster health", "1 without a leader")
	for _, flags := range []string{"-o :end", "-o :end --read-committed", "-n 1", "-o @2020-01-01:end"} {
		b.run("", "consume t -p 0 -f <%v> "+flags).want(t, 0, "<whole>")
	}
}
