//go:build rig

package compat_test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/tests/harness/quiet"
	"holdfast/tests/harness/rig"
)

func debezium() app {
	a := app{client: javaApp("Debezium for PostgreSQL", "Changes"), allowed: []quiet.Allowance{withoutIdempotence}}
	a.dir = "programs/debezium"
	return a
}

// Kafka Connect copies the changes of a PostgreSQL table to a compacted topic. While Connect is down, rows change,
// and that topic and Connect's three internal topics are compacted. After a restart, Connect must find its
// connector and its database position again, so that it takes no second snapshot and misses no change.
func TestDebezium(t *testing.T) {
	a := debezium()
	if !a.chosen() {
		t.Skip("belongs to full runs (HOLDFAST_RIG_FULL=1), or HOLDFAST_COMPAT_CLIENTS names it")
	}
	began, b, p, db := time.Now(), bench{client: a.client, version: a.version()}, install(t, a.client), startPostgres(t)
	const starts = 4
	b.feature(t, "compacted topics follow a table over restarts", func(t *testing.T) error {
		c, err := a.place(t, p, "group.initial.rebalance.delay.ms=0")
		if err != nil {
			return err
		}
		defer c.watch.End()
		c.env = append(c.env, "DATABASE_PORT="+db.port)
		f := debeziumRun{copying: c, db: db, topic: c.name + ".public.stock"}
		_, err = db.ask("create table stock (id int primary key, amount int); insert into stock select i, 0 from generate_series(1, 500) i")
		for i := 1; i <= starts && err == nil; i++ {
			if err = f.runOnce(i); err != nil {
				err = fmt.Errorf("start %d: %w", i, err)
			}
		}
		return err
	})
	rig.Record(t, rig.Result{
		What:   "Kafka Connect with Debezium follows a table of PostgreSQL over restarts, with all its topics compacted" + onBrokers(),
		Rounds: starts, Seconds: time.Since(began).Seconds(),
	})
}

// debeziumRun is a Debezium connector together with its source database and its target topic.
type debeziumRun struct {
	*copying
	db    postgres
	topic string
}

func (f debeziumRun) runOnce(number int) error {
	stop, err := f.start()
	if err != nil {
		return err
	}
	err = f.stand.WaitISR(3*time.Minute, f.topic)
	for i := 0; i < 3 && err == nil; i++ {
		err = errors.Join(f.caughtUp(number == 1), f.change())
	}
	err = errors.Join(err, f.caughtUp(number == 1))
	stop()
	if err != nil {
		return fmt.Errorf("%w; it printed: %s", err, f.tail())
	}
	before := len(readThrough(f.t, f.stand.Addr(), f.topic))
	for _, topic := range []string{f.topic, f.name + "-configs", f.name + "-offsets", f.name + "-status"} {
		alterTopic(f.t, rig.NewClient(f.t, f.stand.Addr()), topic, "delete.retention.ms", "0")
		if err := errors.Join(compactNow(f.t, f.stand.Addr(), topic), compactNow(f.t, f.stand.Addr(), topic)); err != nil {
			return err
		}
	}
	if after := len(readThrough(f.t, f.stand.Addr(), f.topic)); after > before/2 {
		return fmt.Errorf("compaction has left %d of %d records", after, before)
	}
	return errors.Join(f.caughtUp(false), f.change())
}

// change updates every row of the table, inserts one row and deletes ten.
func (f debeziumRun) change() error {
	_, err := f.db.ask(`update stock set amount = amount + id; insert into stock select max(id) + 1, 1 from stock;
		delete from stock where id in (select id from stock order by md5(amount::text), id limit 10)`)
	return err
}

// caughtUp waits until replaying the topic gives the table's contents. Snapshot records are an error unless
// `snapshot` is true, as on the first start.
func (f debeziumRun) caughtUp(snapshot bool) error {
	rows, err := f.db.ask("select id, amount from stock")
	if err != nil {
		return err
	}
	want := map[string]string{}
	for row := range strings.FieldsSeq(rows) {
		id, amount, _ := strings.Cut(row, "|")
		want[`{"id":`+id+`}`] = amount
	}
	for deadline := time.Now().Add(3 * time.Minute); ; time.Sleep(300 * time.Millisecond) {
		got := map[string]string{}
		for _, e := range readThrough(f.t, f.stand.Addr(), f.topic) {
			var change struct {
				Op    string
				After *struct{ Amount json.Number }
			}
			if err := json.Unmarshal([]byte(cmp.Or(e.Value, "{}")), &change); err != nil {
				return err
			}
			if change.Op == "r" && !snapshot {
				return fmt.Errorf("offset %d is of a snapshot", e.Offset)
			}
			if delete(got, e.Key); change.After != nil {
				got[e.Key] = change.After.Amount.String()
			}
		}
		if maps.Equal(got, want) {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("after 3 min the %d rows of the topic are not the %d of the table", len(got), len(want))
		}
	}
}

// postgres is a PostgreSQL server that belongs to one test.
type postgres struct{ bin, port string }

// startPostgres starts the installed PostgreSQL server with its own data directory and port.
func startPostgres(t *testing.T) postgres {
	t.Helper()
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // Debian's install path
	if path, err := exec.LookPath("initdb"); len(found) == 0 && err == nil {
		found = []string{path}
	}
	if len(found) == 0 {
		rig.Missing(t, "postgres", "PostgreSQL is not installed (apt-get install postgresql)")
	}
	db, dir := postgres{bin: filepath.Dir(found[len(found)-1]), port: fmt.Sprint(rig.FreePort(t))}, rig.TempDir(t)
	c := rig.Command{Path: filepath.Join(db.bin, "initdb"), Dir: dir, Log: filepath.Join(dir, "log")}
	if os.Geteuid() == 0 { // PostgreSQL refuses to run as root.
		const nobody = 65534
		if c.User = nobody; os.Chown(dir, nobody, nobody) != nil {
			t.Fatalf("%s cannot be given to the user nobody", dir)
		}
	}
	c.Args = []string{"-D", "data", "-U", "test", "-A", "trust", "--no-sync"}
	setUp, err := rig.Start(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(setUp.Kill)
	if status, err := setUp.WaitExit(2 * time.Minute); status != 0 || err != nil {
		t.Fatalf("initdb ends with %d: %v\n%s", status, err, setUp.Tail(2000))
	}
	c.Path = filepath.Join(db.bin, "postgres")
	c.Args = []string{"-D", "data", "-h", "127.0.0.1", "-p", db.port, "-k", "", "-c", "wal_level=logical"}
	server, err := rig.Start(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		server.Signal(syscall.SIGQUIT) // SIGQUIT stops the server and its child processes immediately.
		if _, err := server.WaitExit(30 * time.Second); err != nil {
			server.KillGroup()
		}
	})
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		if _, err := db.ask("select 1"); err == nil {
			return db
		} else if time.Now().After(deadline) {
			t.Fatalf("%v\n%s", err, server.Tail(2000))
		}
	}
}

// ask runs SQL statements and returns the result rows, one per line.
func (db postgres) ask(sql string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	out, err := exec.CommandContext(ctx, filepath.Join(db.bin, "psql"), "-X", "-A", "-t", "-h", "127.0.0.1", "-p", db.port,
		"-U", "test", "-d", "postgres", "-c", sql).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("psql: %w: %s", err, out)
	}
	return string(out), nil
}
