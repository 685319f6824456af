package cli_test

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/tests/harness/brokertest"
)

// archived is a cluster whose archive.url is a directory.
type archived struct {
	cliCluster
	store string
}

func startOn(t *testing.T, store string, o brokertest.LoopbackOptions) archived {
	t.Helper()
	o.Set = slices.Concat(o.Set, quickGroups, []string{"archive.url=" + store})
	return archived{startCluster(t, o), store}
}

// startArchived starts a cluster with an initialized archive and the records 0 to 9 in topic orders.
func startArchived(t *testing.T) archived {
	t.Helper()
	a := startOn(t, t.TempDir(), brokertest.LoopbackOptions{})
	a.run("topic create orders -p 1").want(t, 0)
	a.produce("orders", numbered(0, 10)).want(t, 0)
	a.archive("init").want(t, 0)
	return a
}

func (a archived) archive(line string) result {
	a.t.Helper()
	return a.operate("archive " + line)
}

// alone runs an archive command directly on the object store, without a cluster.
func (a archived) alone(line string) result {
	a.t.Helper()
	return hf(a.t, "", append(strings.Fields("archive "+line), "--url", a.store)...)
}

func decoded[T any](t *testing.T, r result) (value T) {
	t.Helper()
	if err := json.Unmarshal([]byte(r.out), &value); err != nil {
		t.Fatalf("%v: %s%s", err, r.out, r.err)
	}
	return value
}

func (a archived) point() archive.Head {
	a.t.Helper()
	return decoded[struct{ Point archive.Head }](a.t, a.archive("point -O json").want(a.t, 0)).Point
}

// chunks returns the chunk files of all topics. A partition's chunks are in order as long as versions have a single
// digit.
func (a archived) chunks() []string {
	a.t.Helper()
	names, err := filepath.Glob(filepath.Join(a.store, "*", "*", "*", "*."+archive.KindChunk))
	if err != nil || len(names) == 0 {
		a.t.Fatalf("chunks: %v, %v", names, err)
	}
	return names
}

// hide moves a file or directory away, and returns a function that restores it.
func hide(t *testing.T, name string) (putBack func()) {
	t.Helper()
	away := filepath.Join(t.TempDir(), "away")
	move := func(from, to string) {
		if err := os.Rename(from, to); err != nil {
			t.Fatal(err)
		}
	}
	move(name, away)
	return func() { move(away, name) }
}

func flipAByte(t *testing.T, name string) {
	t.Helper()
	content, err := os.ReadFile(name)
	if err == nil {
		content[len(content)/2] ^= 1
		err = os.WriteFile(name, content, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func (r result) prints(t *testing.T, want string) {
	t.Helper()
	if r.out != want {
		t.Errorf("it prints %q, want %q\nstderr: %s", r.out, want, r.err)
	}
}

func (p cliCluster) has(topic, values string) {
	p.t.Helper()
	p.run("consume "+topic+` -o :end -f %v\n`).want(p.t, 0).prints(p.t, values)
}

// scaled is a clock that multiplies elapsed time by the factor `by`. With factor 0, a command never times out.
type scaled struct {
	unhurried
	by time.Duration
}

func (s scaled) Since(at time.Time) time.Duration { return s.by * s.unhurried.Since(at) }

// begin starts an archive command in the background, with elapsed time multiplied by the factor `by`.
func (a archived) begin(line string, by time.Duration) (_ *call, wait func() result) {
	c, code := newCall(""), make(chan int, 1)
	c.clock = scaled{by: by}
	args := append(strings.Fields("archive "+line), "-b", strings.Join(a.Addresses, ","),
		"-X", "broker.secret.file="+filepath.Join(filepath.Dir(a.Dir(0)), "secret"))
	go func() { code <- c.run(a.t, args...) }()
	return c, func() result { return result{<-code, c.out.String(), c.err.String()} }
}

func TestArchive_LifeOfOne(t *testing.T) {
	t.Parallel()
	a := startOn(t, t.TempDir(), brokertest.LoopbackOptions{})
	a.run("topic create orders -p 1 -c retention.ms=-1").want(t, 0)
	a.run("topic create scratch -p 1 -c archive.enable=false").want(t, 0)
	a.produce("orders", numbered(0, 10)).want(t, 0)
	a.run("consume orders -g billing -o start -n 4").want(t, 0)

	a.run("archive status").want(t, 0, "no backups are made yet", "`holdfast archive init -b "+a.Addresses[0]+"`")
	a.run("archive init").want(t, 1, "needs the ALTER permission on the cluster", "broker's secret")
	a.archive("point").want(t, 1, "the cluster has no archive")
	a.archive("init --dry-run").want(t, 0, a.store+"  ok", "nothing was changed")
	a.archive("list").want(t, 0, "The store has no archive")
	id := decoded[archivecall.Reply](t, a.archive("init -O json").want(t, 0)).Archive
	a.archive("init").want(t, 0, "Backups go to archive "+id, "every 15m, kept for 3d")
	a.archive("check").want(t, 0, a.store+"  ok", "warning: broker 1: the store is on the disk of the data directory")
	a.archive("claim -y").want(t, 1, "owns archive "+id+" already")

	first := a.point()
	a.produce("orders", numbered(10, 15)).want(t, 0)
	second := a.point()
	a.archive("list").want(t, 0, first.Point, second.Point, "complete")
	a.archive("list --point latest").want(t, 0, "Point "+second.Point, "orders   1           15", "not backed up: archive.enable=false")
	a.archive("list -O wide --point "+first.Point).want(t, 0, "orders  0          0      10")
	a.archive("verify").want(t, 0, "read 15 records in 1 partition", "Nothing is damaged")
	a.archive("verify --topic scratch").want(t, 1, `has topic "scratch"`, "archive.enable=false")
	a.run("archive status").want(t, 0, "Archive "+id, "Newest complete point: ")
	for _, line := range []string{"status", "list", "list --point latest", "verify", "check"} {
		wantJSON(t, a.archive(line+" -O json").want(t, 0))
	}

	a.archive("restore --topic orders -y").want(t, 1, "nothing was changed", "topic orders exists here", "--as")
	then := fmt.Sprint("restore --topic orders --as before --group-offsets --time ", first.Finished)
	a.archive(then+" --dry-run -O wide").want(t, 0, "From point "+first.Point, "orders  before  1", "retention.ms  -1", "are needed",
		"the offsets of 1 group", "nothing was changed")
	a.archive(then).want(t, 2, "This restores 1 topic", "--yes")
	a.run("topic describe before").want(t, 1)
	a.archive(then+" -y").want(t, 0, "Restore 1 is done: 1 topic", "wait for 1d", "ends that wait, even if records are still unread")
	a.has("before", numbered(0, 10))
	a.produce("before", "new\n").want(t, 0)
	a.run(`consume before -g billing -n 7 -f %v\n`).want(t, 0).prints(t, numbered(4, 10)+"new\n")
	a.archive(then+" -y").want(t, 1, "topic before exists here, and an earlier restore or a mirror has finished filling it")
	a.archive("restore --topic orders --as old --time 1970-01-01 -y").want(t, 1, "no point was finished by")

	a.run("topic delete orders -y").want(t, 0)
	a.archive("restore --topic orders --dry-run").want(t, 0, "`holdfast topic undelete orders")
	a.run("topic purge orders -y").want(t, 0, "stays in the archive")
	a.run("topic undelete orders").want(t, 1, "`holdfast archive restore", "--topic orders")
	wantJSON(t, a.archive("restore --topic orders -y -O json").want(t, 0, `"phase": "restored"`))
	a.has("orders", numbered(0, 15))
	a.run("archive status").want(t, 0, "RESTORE", "2        restored")
}

func TestArchive_IsReadWithoutACluster(t *testing.T) {
	t.Parallel()
	a := startArchived(t)
	a.run("topic create events -p 2").want(t, 0)
	a.produce("events -p 0 -z zstd", numbered(0, 10)).want(t, 0)
	a.produce("events -p 1 -k key -H from=test --transaction", numbered(0, 3)).want(t, 0)
	a.run("topic trim events -p 0 -o 4 -y").want(t, 0)
	await(t, "the transaction has its marker", func() bool {
		return a.run(`consume events -p 1 -o :end --read-committed -f %v\n`).out == numbered(0, 3)
	})
	consumed := a.run("consume events -p 1 -o :end -f jsonl").want(t, 0).out
	first := a.point()
	a.produce("orders", "10\n").want(t, 0)
	latest := numbered(0, 11)
	a.point()
	a.Stop(0)

	a.alone("list").want(t, 0, first.Point)
	a.alone("verify --topic events").want(t, 0, "read 9 records in 2 partitions")
	for flags, want := range map[string]string{
		`orders`:                        latest,
		`orders --point ` + first.Point: numbered(0, 10),
		`orders -o 3:6`:                 numbered(3, 6),
		`orders -o +2 -n 2`:             numbered(2, 4),
		`orders -o -1`:                  "10\n",
		`orders -o @-24h`:               latest,
		`orders -o @-48h:-24h`:          "",
		`orders -o @2200-01-01`:         "",
		`events`:                        numbered(4, 10) + numbered(0, 3),
		`events -p 1`:                   numbered(0, 3),
	} {
		a.alone("cat "+flags+` -f %v\n`).want(t, 0).prints(t, want)
	}
	a.alone("cat events -p 1 -f jsonl").want(t, 0).prints(t, consumed)
	a.alone(`cat events -p 0 -o 2:6 -f %o\n`).want(t, 0, "only the offsets from 4 to below 10").prints(t, "4\n5\n")
	a.alone("cat events -p 2").want(t, 2, "has 2 partitions")
	a.alone("cat nothing").want(t, 1, `has topic "nothing"`)

	file := properties(t, "archive.store.old.url="+a.store, "ssl.keystore.password=${file:/lost/with/the/brokers:password}")
	hf(t, "", "archive", "list", "--config", file, "--from", "old").want(t, 0, first.Point)
	hf(t, "", "archive", "list", "--config", file).want(t, 2, "no store is named", "archive.url")
	c := newCall("")
	c.env = []string{"HOLDFAST_ARCHIVE_URL=" + a.store}
	result{c.run(t, "archive", "cat", "orders", "-f", `%v\n`), c.out.String(), c.err.String()}.want(t, 0).prints(t, latest)
}

func TestArchive_AllComesBackInANewCluster(t *testing.T) {
	t.Parallel()
	old := startOn(t, t.TempDir(), brokertest.LoopbackOptions{})
	fillShop(t, old.cliCluster)
	old.operate("acl create billing --allow read --topic orders").want(t, 0)
	id := decoded[archivecall.Reply](t, old.archive("init -O json").want(t, 0)).Archive
	point := old.point()
	orders := old.run(`consume orders -p 5 -o :end -f %o=%v\n`).want(t, 0).out

	a := startOn(t, old.store, brokertest.LoopbackOptions{})
	a.archive("init").want(t, 1, "the store has an archive already", id, "--beside")
	a.run("topic create prices -p 1").want(t, 0)
	a.archive("restore --all -y").want(t, 1, "topic prices exists here", "--skip-existing")
	a.archive("restore --all --skip-existing -r 2 -y").want(t, 1, "fewer replicas with --replicas")
	a.archive("restore --all --skip-existing -y").want(t, 11, "left out: prices", "1 ACL", "Restore 1 is done: 1 topic",
		"`holdfast archive claim --archive "+id+" -b "+a.Addresses[0]+"`", "init --beside")
	a.run(`consume orders -p 5 -o :end -f %o=%v\n`).want(t, 0).prints(t, orders)
	a.operate("acl list").want(t, 0, "billing")
	a.run("group describe billing").want(t, 0, "2000")

	// this cluster's topic prices is a different topic with the same name
	a.archive("claim --dry-run").want(t, 1, "lacks 1 of the topics", "prices", "--force")
	a.archive("restore --topic prices --as old-prices -y").want(t, 0)
	a.archive("claim --dry-run").want(t, 0, point.Point, "uploaded anew", "former owner", "nothing was changed")
	a.archive("claim").want(t, 2, "the owner of archive "+id, "--yes")
	a.archive("claim -y").want(t, 0, "This cluster owns archive "+id)
	next := a.point()
	a.archive("list").want(t, 0, point.Point, next.Point)

	old.archive("point").want(t, 1, "only reads archive "+id, "displaced")
	old.run("archive status").want(t, 10, "this cluster only reads it (displaced)", "archive claim")
	other := decoded[archivecall.Reply](t, old.archive("init --beside -O json").want(t, 0)).Archive
	old.point()
	old.archive("list").want(t, 0, "Archive "+other, "also has these archives", id)
	old.alone("list").want(t, 0, "The store has these archives", id, other)
	old.alone("verify").want(t, 1, "the store has 2 archives", "--archive")
	old.alone("verify --archive "+id).want(t, 0, "read 12006 records")
}

func TestArchive_AStoreThatFails(t *testing.T) {
	t.Parallel()
	a := startOn(t, filepath.Join(t.TempDir(), "mount"), brokertest.LoopbackOptions{})
	a.run("topic create orders -p 1").want(t, 0)
	a.archive("init").want(t, 1, "the directory "+a.store+" does not exist", "ount")
	a.alone("list").want(t, 1, "does not exist", "mounted")
	if err := os.Mkdir(a.store, 0o700); err != nil {
		t.Fatal(err)
	}
	a.archive("init").want(t, 0)
	good := a.point()

	putBack := hide(t, a.store)
	a.archive("check").want(t, 10, "no-store: the directory "+a.store)
	a.archive("restore --all -y").want(t, 1, "the directory "+a.store)
	putBack()

	free := a.Fill(a.store)
	a.produce("orders", numbered(0, 10)).want(t, 0)
	a.archive("check").want(t, 10, "full: ")
	a.archive("point --timeout 100ms").want(t, 1, "not finished after 100ms", "archive status")
	c, wait := a.begin("point", 1)
	c.err.wait(t, "no space")
	a.alone("verify").want(t, 0, good.Point)
	free()
	wait().want(t, 0, "is complete")
	a.alone(`cat orders -f %v\n`).want(t, 0).prints(t, numbered(0, 10))
}

// startTorn archives topic orders in two chunks, records 0 to 9 and 10 to 19. It returns the first restore point
// and the second chunk's file.
func startTorn(t *testing.T) (_ archived, first archive.Head, chunk string) {
	t.Helper()
	a := startArchived(t)
	first, before := a.point(), a.chunks()
	a.produce("orders", numbered(10, 20)).want(t, 0)
	a.point()
	return a, first, slices.DeleteFunc(a.chunks(), func(name string) bool { return slices.Contains(before, name) })[0]
}

func TestArchive_AnInterruptedRestoreGoesOn(t *testing.T) {
	t.Parallel()
	a, _, chunk := startTorn(t)
	putBack := hide(t, chunk)
	a.alone("verify").want(t, 10, "damaged: orders-0: ", filepath.Base(chunk)+" is missing")
	a.alone(`cat orders -f %v\n`).want(t, 1, "from offset 10", "is missing").prints(t, numbered(0, 10))

	c, wait := a.begin("restore --topic orders --as copy -y", 0)
	c.err.wait(t, "is missing")
	c.interrupts <- os.Interrupt
	wait().want(t, 1, "interrupted", "Restore 1 goes on", "run the command again")
	a.produce("copy", "early\n").want(t, 1, "being restored")
	a.awaitSays("topic describe copy", "it is being restored")
	described := a.run("topic describe copy").want(t, 0)
	if text := described.out + a.run("topic list").want(t, 0).out; strings.Contains(strings.ToLower(text), "mirror") {
		t.Errorf("it is called a mirror: %s", text)
	}
	a.archive("point").want(t, 10, "not complete", "incomplete: copy-0: it is being restored")
	a.alone("cat copy").want(t, 0, "warning: copy-0 is incomplete")
	a.alone("verify --topic copy").want(t, 0, "incomplete: copy-0")
	a.archive("restore --topic copy --as again -y").want(t, 1, "incomplete: copy-0", "--allow-incomplete")

	c, wait = a.begin("restore --topic orders --as copy", 0)
	c.err.wait(t, "waiting: ")
	putBack()
	wait().want(t, 0, "This is restore 1", "Restore 1 is done")
	a.has("copy", numbered(0, 20))
}

func TestArchive_ARestoreOfAlteredBytesOffersChoices(t *testing.T) {
	t.Parallel()
	a, first, chunk := startTorn(t)
	flipAByte(t, chunk)
	a.alone("verify -O json").want(t, 10, `"cause": "corrupt"`)
	a.alone(`cat orders -f %v\n`).want(t, 1, "is corrupt").prints(t, numbered(0, 10))
	_, wait := a.begin("restore --topic orders --as copy -y", 20)
	wait().want(t, 1, "restore 1 cannot end", "copy-0: ", "is corrupt", "Put the object back", "another point",
		"`holdfast archive finish 1 -b ")

	a.archive("finish 2 -y").want(t, 1, "restore 2 is not running")
	a.archive("finish 1 --now --dry-run").want(t, 0, "missing: copy-0: offsets 10 to 19", "nothing was changed")
	a.archive("finish 1 --dry-run").want(t, 0, "copy-0: offsets 10 to 19", "gives up only those of damaged objects")
	a.archive("finish 1").want(t, 2, "cannot be taken back")
	c, wait := a.begin("restore --topic orders --as copy", 0)
	c.err.wait(t, "waiting: ")
	a.archive("finish 1 -y").want(t, 0, "copy-0 offsets 10 to 19 were given up", "open for writes")
	wait().want(t, 1, "restore 1 was cut short", "loss list")
	a.has("copy", numbered(0, 10))

	a.archive("restore --topic orders --as other -y --no-wait").want(t, 0, "Restore 2 has begun")
	c, wait = a.begin("restore --topic orders --as other", 0)
	c.err.wait(t, "waiting: ")
	a.run("topic delete other -y").want(t, 0)
	wait().want(t, 1, "restore 2 was cancelled")
	a.archive("restore --topic orders --as earlier -y --point "+first.Point).want(t, 0)
	a.has("earlier", numbered(0, 10))

	points, err := filepath.Glob(filepath.Join(a.store, "*", archive.PointsDir, first.Point+"*"))
	if err != nil || len(points) != 1 {
		t.Fatal(points, err)
	}
	flipAByte(t, points[0])
	a.alone("verify --point "+first.Point).want(t, 10, "is corrupt")
}

func TestArchive_UndeleteTellsACancelledRestoreFromItsOriginal(t *testing.T) {
	t.Parallel()
	a, _, chunk := startTorn(t)
	hide(t, chunk)
	a.run("topic delete orders -y").want(t, 0)
	a.archive("restore --topic orders -y --no-wait").want(t, 0)
	a.run("topic delete orders -y").want(t, 0)
	kept := deletedIn(t, a.run)
	a.run("topic list --deleted").want(t, 0, kept[1].ID+" is a partial copy")
	a.run("topic undelete orders").want(t, 1, "the last one is a partial copy", "--id="+kept[0].ID+" --force")
	a.run("topic undelete orders --dry-run --id="+kept[1].ID).want(t, 0, "is a partial copy")
	a.run("topic undelete orders --force --id="+kept[0].ID).want(t, 0)
	a.has("orders", numbered(0, 20))
}

func TestArchive_WhileABrokerIsDown(t *testing.T) {
	t.Parallel()
	a := startOn(t, t.TempDir(), brokertest.LoopbackOptions{Brokers: 3, Set: []string{"super.users=User:ANONYMOUS"}})
	a.run("topic create orders -p 1").want(t, 0)
	a.run("topic create single -p 1 -r 1").want(t, 0)
	a.produce("orders", numbered(0, 10)).want(t, 0)
	a.produce("single", numbered(0, 10)).want(t, 0)
	// With a schema, the broker lists the registry's topic beside each topic of a restore point.
	schemaAt(t, a.Addresses[0])(`"string"`, "register other-value - --type avro").want(t, 0)
	a.archive("init").want(t, 0)
	point := a.point()
	topics, err := a.Admin.ListTopics(t.Context(), "single")
	if err != nil {
		t.Fatal(err)
	}
	down := int(topics["single"].Partitions[0].Replicas[0]) - 1
	a.Stop(down)
	a.Addresses = slices.Delete(slices.Clone(a.Addresses), down, down+1)

	a.awaitSays("topic recover single -p 0", "Restore point "+point.Point)
	a.awaitSays("topic recover single -p 0", "has offsets 0 to 9 of this partition")
	a.awaitSays("archive check", "not asked")
	a.run("archive restore --topic orders --as copy -y").want(t, 0)
	a.has("copy", numbered(0, 10))
	a.run("archive restore --topic single --as single-restored -y").want(t, 0)
	a.has("single-restored", numbered(0, 10))
}

func TestArchive_ARestoreWaitsForABrokerThatTurnsClientsAway(t *testing.T) {
	t.Parallel()
	listener, err := net.Listen("tcp", freeAddress())
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			conn.Close()
		}
	}()
	c, code := newCall(""), make(chan int, 1)
	c.clock = scaled{by: 0}
	go func() {
		code <- c.run(t, "archive", "restore", "--all", "-b", listener.Addr().String()+","+freeAddress())
	}()
	c.err.wait(t, "waiting: the broker closes each connection")
	c.interrupts <- os.Interrupt
	result{<-code, c.out.String(), c.err.String()}.want(t, 1)
}

func TestArchive_WrongCommandLines(t *testing.T) {
	nobody := freeAddress()
	for line, text := range map[string]string{
		"restore":                                   "--topic TOPIC or --all",
		"restore --all --topic a":                   "--topic TOPIC or --all",
		"restore --topic=":                          "name a topic",
		"restore --all --as b":                      "exactly one --topic",
		"restore --topic a,b --as c":                "exactly one --topic",
		"restore --all -r 0":                        "expected 1 or more",
		"restore --all --time=":                     "--time is empty",
		"restore --all --time monday":               "is not a time",
		"restore --all --time 1767225600":           "looks like a time in seconds",
		"restore --all --point 2026-01-31":          "--time takes a time",
		"restore --all --point latest --time -1":    "point",
		"restore --topic a* --as c":                 "exactly one --topic",
		"restore --all --id AQAAAAAAAAAAAAAAAAAAAA": "exactly one --topic",
		"restore --topic a --id b":                  "expected an id",
		"restore --all --throttle fast":             "is not a rate",
		"throttle 1 fast":                           "is not a rate",
		"finish first":                              "not the number of a restore",
		"point --timeout 0s":                        "expected a time",
		"list --url gs://bucket":                    "s3://BUCKET/PREFIX",
		"list --url s3://key:hush@bucket":           "without keys",
		"list --url s3://bucket":                    "a bucket needs exactly one of these",
		"list --url /tmp --set hush":                "expected KEY=VALUE",
		"list --set archive.s3.secret.key=hush":     "unknown setting",
		"cat orders":                                "no store is named",
		"cat orders --url /tmp -o x":                "is not an offset",
		"cat orders --url /tmp -f yaml":             "json or jsonl",
	} {
		args := strings.Fields("archive " + line)
		if args[1] != "cat" {
			args = append(args, "-b", nobody)
		}
		if r := hf(t, "", args...).want(t, 2, text); strings.Contains(r.out+r.err, "hush") {
			t.Errorf("%s shows a secret: %s%s", line, r.out, r.err)
		}
	}
}

func TestConfigCheck_OpensStoresAndHidesTheirKeys(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "missing")
	r := hf(t, "", "config", "check", properties(t, "archive.url="+missing, "archive.store.old.url=s3://bucket",
		"archive.store.old.s3.access.key.id=hush", "archive.store.old.s3.secret.access.key=hush", "archive.store.old.s3.ca.file="+missing))
	r.want(t, 10, "accepted  archive.url="+missing, "a broker needs it mounted",
		"refused   archive.store.old.url", "could not use this store")
	if strings.Contains(r.out+r.err, "hush") {
		t.Errorf("it shows a secret: %s%s", r.out, r.err)
	}
	hf(t, "", "config", "check", properties(t, "archive.url=backups")).want(t, 10, "refused   archive.url", "expected an absolute path")
}
