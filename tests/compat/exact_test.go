//go:build rig

package compat_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/quiet"
	"holdfast/tests/harness/rig"
)

// exactApp is a program that copies a topic exactly once (testdata/programs/README.md).
type exactApp struct {
	app
	pin string // pin is a regular expression that finds the program's version in its first dependency file.
	// givesUp matches the output of a program that exits because a broker has died. The program is restarted after
	// such an exit. Any other exit fails the test.
	givesUp string
	caveat  string // caveat is a warning for users of this client, shown in the compatibility table.
	resumes string // resumes is the text that the program prints when it is restarted.
}

var exactApps = []exactApp{
	{app: app{client: goClient("franz-go", "franzcopier", true)}, pin: `franz-go v(\S+)`, givesUp: `end: .*unable to dial`},
	{app: app{client: goClient("sarama", "saramacopier", false)}, pin: `IBM/sarama v(\S+)`},
	{app: copierOf("confluent-kafka (Python)", "venv/bin/python", "copier.py"), pin: `==(\S+)`,
		caveat: "librdkafka [can hang](client-pauses.md#if-librdkafka-still-hangs) when the coordinator of its group stops"},
	{app: copierOf("kafka-python", "venv/bin/python", "copier.py"), pin: `==(\S+)`,
		givesUp: `exception when trying to find a node to send a transactional request to`,
		caveat:  "the client hangs if its transaction coordinator refuses a connection, so let a watchdog restart the application"},
	{app: copierOf("kafkajs", "node", "copier.js"), pin: `"kafkajs": "([^"]+)`,
		givesUp: `(?m)^KafkaJS(Connection|BrokerNotFound|ProtocolError: .*coordinator)`,
		caveat: "write to only one partition in each send call, because kafkajs can drop records when it retries a call for " +
			"several partitions"},
	{app: messageCopier(), pin: `<kafka>([0-9.]+)`},
	{app: app{client: javaApp("Kafka Streams", "ExactStreams")}, pin: `<kafka>([0-9.]+)`},
	{app: app{client: javaApp("Spring Kafka", "ExactSpring")}, pin: `spring-kafka</artifactId><version>([0-9.]+)`},
	{app: app{client: javaApp("Kafka Connect", "ExactSource"), out: func(in string) string { return "source." + in },
		allowed: []quiet.Allowance{withoutIdempotence}},
		pin: `<kafka>([0-9.]+)`},
	flink("Flink", "INCREMENTING"),
	flink("Flink with pooled transactional ids", "POOLING"),
}

// copierOf returns an app that runs the command `run` in the directory of the named client.
func copierOf(name string, run ...string) app {
	c := clientCalled(name)
	c.run, c.ci = run, false
	return app{client: c}
}

func messageCopier() app {
	c := javaApp("TransactionalMessageCopier", "Again")
	c.dir = "programs/copier"
	return app{client: c}
}

func flink(name, naming string) exactApp {
	c := javaApp(name, "Job")
	c.dir, c.run = "programs/flink", append(c.run, naming)
	return exactApp{app: app{client: c}, pin: `<flink>([0-9.]+)`, resumes: "restoring a checkpoint"}
}

// Each program copies a topic in transactions while the brokers are killed in turn. The program is also killed
// while it has an open transaction. A consumer that reads during the copy, and another that starts afterwards, must
// both receive every value exactly once.
func TestExactlyOnce(t *testing.T) {
	for _, a := range exactApps {
		if a.chosen() {
			t.Run(a.name, func(t *testing.T) {
				t.Parallel()
				p := install(t, a.client)
				b := bench{client: a.client, version: pinned(filepath.Join(p.dir, a.deps[0]), a.pin), caveat: a.caveat}
				b.feature(t, "transactions copy exactly once", func(t *testing.T) error { return a.copies(t, p) })
			})
		}
	}
}

// backlogMax is roughly how many values a program may lag, so that it can catch up between two kills on a busy
// machine.
const backlogMax = 500

// exactCopy is one run of an exactApp.
type exactCopy struct {
	*trial
	app      exactApp
	copying  *copying
	live     *reader // live is a read_committed consumer of the output topic.
	process  *rig.Process
	logStart int64 // logStart is the position in the log file at which the current process's output begins.
	crashes  int   // times that the test killed the program
	ends     int   // times that the program exited by itself
}

func (a exactApp) copies(t *testing.T, p program) error {
	c, err := a.place(t, p, quickGroups...)
	if err != nil {
		return err
	}
	defer c.watch.End()
	c.env = append(c.env, fmt.Sprintf("KEYS=%d", keys))
	addr := c.stand.Addr()
	x := &exactCopy{app: a, copying: c, live: follow(t, addr, c.out, kgo.ReadCommitted())}
	x.trial = newTrial(t, addr, c.out, x.supervise)
	producer := rig.NewClient(t, addr, kgo.DefaultProduceTopic(c.in))
	sent := 0
	x.fed = feed(t, func(ctx context.Context, records []*kgo.Record) error {
		if sent > x.live.values()+backlogMax {
			return errLater
		}
		sent += len(records)
		return producer.ProduceSync(ctx, records...).FirstErr()
	})
	if err := x.work(); err != nil {
		read := x.live.read()
		soFar := judge(outcomesOf(x.log.read()), read, x.fed.count()*keys)
		return errors.Join(err, soFar.err(), fmt.Errorf("it printed: %s", c.tail()))
	}
	late := follow(t, addr, c.out, kgo.ReadCommitted())
	if err := x.settle(x.live, late); err != nil {
		return err
	}
	figures := fmt.Sprintf("the program was killed %d times and ended %d times", x.crashes, x.ends)
	return errors.Join(x.verdict(a.name+" copies a topic exactly once", figures, x.live.read(), late.read()), inOrder(late.read()))
}

// work runs the program until it has copied the last value. The program and the brokers are left running.
func (x *exactCopy) work() error {
	if err := inTurn(x.start, x.progress); err != nil {
		return err
	}
	x.kills = killInTurn(x.t, x.copying.stand, x.copying.watch)
	defer x.kills.stop()
	// A transaction that was open at a crash may still be committed, by a request in flight or from a checkpoint.
	// If no transaction has been aborted yet, the program is killed up to three more times.
	crashes := rig.Rounds(x.t, 1, 4)
	for x.crashes < crashes || x.crashes < crashes+3 && outcomesOf(x.log.read()).aborts == 0 {
		if err := inTurn(x.nextKill, x.nextKill, x.progress, x.crash, x.progress, x.nextKill); err != nil {
			return err
		}
	}
	x.fed.stop()
	return x.await("the last values are copied", func() bool { return hasTurn(x.live.read(), x.fed.count()-1) })
}

// progress waits until values produced after the call have been copied.
func (x *exactCopy) progress() error {
	turn := x.fed.count() + 1
	return x.await("new values are copied", func() bool { return hasTurn(x.live.read(), turn) })
}

func (x *exactCopy) start() error {
	c := x.copying
	if log, err := os.Stat(c.log); err == nil {
		x.logStart = log.Size()
	}
	process, err := rig.Start(rig.Command{Path: x.app.run[0], Args: x.app.run[1:], Dir: c.program.dir, Env: c.env, Log: c.log})
	if err != nil {
		return err
	}
	x.process = process
	x.t.Cleanup(process.Kill)
	return nil
}

// supervise restarts the program if it has exited because a broker died.
func (x *exactCopy) supervise() error {
	if x.process == nil || x.process.Alive() {
		return nil
	}
	x.ends++
	log, err := os.ReadFile(x.copying.log)
	if err != nil {
		return err
	}
	excused := x.app.givesUp != "" && regexp.MustCompile(x.app.givesUp).Match(log[x.logStart:])
	if !excused || x.kills == nil || x.ends > startsMax*(x.kills.count()+1) {
		return fmt.Errorf("the program has ended (%d times)", x.ends)
	}
	return x.start()
}

// crash kills the program while it has a transaction open, and starts it again.
func (x *exactCopy) crash() error {
	open := func() bool { return outcomesOf(x.log.read()).open > 0 }
	err := x.await("the program is stopped with a transaction open", func() bool {
		if !open() {
			return false
		}
		x.process.Signal(syscall.SIGSTOP)
		time.Sleep(500 * time.Millisecond) // Wait for transaction markers that are in flight.
		if open() {
			return true
		}
		x.process.Signal(syscall.SIGCONT)
		return false
	})
	if err != nil {
		return err
	}
	x.copying.watch.Allow(withoutLeaving)
	x.process.Kill()
	x.crashes++
	before := x.copying.printed(x.app.resumes)
	if err := x.start(); err != nil {
		return err
	}
	return x.await("the program is started again", func() bool { return x.app.resumes == "" || x.copying.printed(x.app.resumes) > before })
}
