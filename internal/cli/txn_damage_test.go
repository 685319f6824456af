//go:build unix

package cli_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/internal/storage/logfile"
)

// A corrupt range may hide a transaction marker, so it holds back the LSO. `consume --read-committed -o :end` must
// not treat that LSO as the end.
func TestConsume_DamageIsNoOpenTransaction(t *testing.T) {
	t.Parallel()
	dir, few := filepath.Join(t.TempDir(), "data"), "--set=transaction.state.log.num.partitions=1"
	cmd, address := brokerProcess(t, dir, "127.0.0.1:0", few)
	b := txnBroker{t, address}
	b.run("", "topic create t -p 1").want(t, 0)
	b.run("first\n", "produce t --transaction").want(t, 0)
	b.settle()
	b.run("precious\n", "produce t -z none").want(t, 0)
	b.run("last\n", "produce t").want(t, 0)
	b.open("stalled", "t", "never")
	end(t, cmd)
	spoilAndForget(t, filepath.Join(dir, "t-0"), "precious")
	cmd, b.address = brokerProcess(t, dir, "127.0.0.1:0", few)
	defer end(t, cmd)

	c, done := newCall(""), make(chan int, 1)
	go func() {
		done <- c.run(t, strings.Fields("consume t --read-committed -o :end -f <%v> -b "+b.address)...)
	}()
	c.err.wait(t, "cannot read the next records")
	b.run("", "topic recover t -p 0 --reason rot --yes").want(t, 0)
	if code := <-done; code != 0 || c.out.String() != "<first><last>" || !strings.Contains(c.err.String(), "up to offset 4,") {
		t.Errorf("status %d: %s%s", code, c.out, c.err)
	}
}

// spoilAndForget corrupts a record value in a log and deletes the producer state files, so that the next start
// replays the log.
func spoilAndForget(t *testing.T, dir, value string) {
	name := filepath.Join(dir, "00000000000000000000.log")
	all, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, bytes.Replace(all, []byte(value), bytes.ToUpper([]byte(value)), 1), 0o600); err != nil {
		t.Fatal(err)
	}
	tables, _ := filepath.Glob(filepath.Join(dir, "*"+logfile.SuffixWindow)) // the pattern is valid
	for _, table := range tables {
		if err := os.Remove(table); err != nil {
			t.Fatal(err)
		}
	}
}
