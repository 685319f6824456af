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

// A client that leaves while the controller decides for it is no fault of the cluster.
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
			if want := "needs the right " + right + ` on TOPIC \"t\"`; !strings.Contains(said.String(), want) {
				t.Errorf("the log lacks %s: %s", want, said)
			}
		}
	})
}
