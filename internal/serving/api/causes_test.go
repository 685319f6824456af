package api_test

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/logtest"
)

// A client that disconnects while the controller is processing its request must not cause a warning in the log.
func TestLog_NoWarningWhenAClientLeaves(t *testing.T) {
	uses := at(kmsg.NewPtrMetadataRequest(), 4)
	uses.Topics, uses.AllowAutoTopicCreation = []kmsg.MetadataRequestTopic{{Topic: text("new")}}, true
	for _, q := range []kmsg.Request{uses, at(kmsg.NewPtrInitProducerIDRequest(), 2)} {
		bubble(t, func(t *testing.T) {
			said := new(logtest.Buffer)
			l := newLive(t, config.Setting{Key: "auto.create.topics.enable", Value: "true"})
			l.log = slog.NewTextHandler(said, &slog.HandlerOptions{Level: slog.LevelWarn})
			l.start()
			defer l.stop()
			l.ground.Disk.SetLatency(clock.Real{}, func(vfs.Op, string, int) time.Duration { return 10 * time.Millisecond })
			c := l.dial()
			c.send(q)
			synctest.Wait()
			c.hangUpNow()
			time.Sleep(2 * time.Second)
			if strings.Contains(said.String(), "canceled") {
				t.Errorf("%T: the log says %s", q, said)
			}
		})
	}
}

func TestLog_ARefusalNamesTopicAndRight(t *testing.T) {
	bubble(t, func(t *testing.T) {
		said := new(logtest.Buffer)
		l := newRuled(t)
		l.log = slog.NewTextHandler(said, nil)
		l.start()
		defer l.stop()
		boss, c := l.as("boss"), l.dial()
		defer boss.hangUpNow()
		defer c.hangUpNow()
		boss.setSecurity("enforce")
		ask[*kmsg.ProduceResponse](c, produceTo(9, -1, "t", one("a")))
		ask[*kmsg.FetchResponse](c, fetchFrom(0, func(*kmsg.FetchRequest) {}))
		for _, right := range []string{"WRITE", "READ"} {
			if want := "needs the " + right + ` permission on TOPIC \"t\"`; !strings.Contains(said.String(), want) {
				t.Errorf("the log lacks %s: %s", want, said)
			}
		}
	})
}

func TestLog_ATopicDoesNotCreateItself(t *testing.T) {
	for _, expected := range []bool{false, true} {
		bubble(t, func(t *testing.T) {
			said := new(logtest.Buffer)
			l := newLive(t)
			l.log = slog.NewTextHandler(said, nil)
			l.start()
			defer l.stop()
			c, q := l.dial(), at(kmsg.NewPtrMetadataRequest(), 4)
			defer c.hangUpNow()
			q.Topics, q.AllowAutoTopicCreation = []kmsg.MetadataRequestTopic{{Topic: text("new")}}, expected
			ask[*kmsg.MetadataResponse](c, q)
			ask[*kmsg.MetadataResponse](c, q)
			if lines := strings.Count(said.String(), "auto.create.topics.enable=true"); lines > 1 || (lines == 1) != expected {
				t.Errorf("creation expected: %v; the log says %s", expected, said)
			}
		})
	}
}

func TestRefusal_SaysHowToCreateTheFirstUser(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l := newRuled(t)
		l.start()
		defer l.stop()
		c, q := l.dial(), kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
		defer c.hangUpNow()
		q.Deletions = []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "ann", Mechanism: 1}}
		got := ask[*kmsg.AlterUserSCRAMCredentialsResponse](c, q).Results[0].ErrorMessage
		if got == nil || !strings.Contains(*got, "on a broker's machine") {
			t.Errorf("the refusal is %v", got)
		}
	})
}
