package labserver

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
)

const pageAddress = "http://127.0.0.1:9640"

// visit is a lab in a synctest bubble, with an HTTP handler that tests call without a socket.
type visit struct {
	*runner
	t       *testing.T
	handler http.Handler
}

func visiting(t *testing.T, test func(*visit)) {
	synctest.Test(t, func(t *testing.T) {
		v := &visit{runner: NewRunner(clock.Real{}, "test"), t: t}
		var err error
		if v.handler, err = Routes(v.runner); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		running.Go(func() { v.Run(ctx) })
		v.await("the start", func(now *view) bool { return now.Begun })
		test(v)
	})
}

func (v *visit) await(what string, isSo func(*view) bool) *view {
	v.t.Helper()
	for began := time.Now(); ; <-time.After(20 * time.Millisecond) {
		now := v.latest.Load()
		if now != nil && isSo(now) {
			return now
		}
		if time.Since(began) > time.Minute {
			v.t.Fatalf("waited in vain for %s: %+v", what, now)
		}
	}
}

func (v *visit) post(to, origin, order string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodPost, to+"/orders", strings.NewReader(order))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("Origin", origin)
	w := httptest.NewRecorder()
	v.handler.ServeHTTP(w, r)
	return w
}

func (v *visit) order(order string, status int) {
	v.t.Helper()
	if got := v.post(pageAddress, pageAddress, order); got.Code != status {
		v.t.Errorf("%s: status %d, want %d: %s", order, got.Code, status, got.Body)
	}
}

func TestFreePlay_OneClickKillsTheLeader_AndThePageSaysWhyNothingWasLost(t *testing.T) {
	visiting(t, func(v *visit) {
		<-time.After(time.Minute)
		if now := v.latest.Load(); now.Count.Acknowledged > 0 {
			v.t.Errorf("time passes while nobody looks: %+v", now)
		}
		v.watchers.Add(1)
		v.await("two records", func(now *view) bool { return now.Count.Present == 2 })
		v.order("verb=kill&broker=1", http.StatusNoContent)
		v.order("verb=kill&broker=1", http.StatusConflict)
		got := v.await("the lesson", func(now *view) bool { return now.Lesson != nil }).Lesson
		const want = "When broker 2 took over, the last acknowledged record was 2, and it had everything up to record 2 on its disk."
		if got.Tone != good || !strings.Contains(strings.Join(got.Reasons, " "), want) {
			v.t.Errorf("%+v", got)
		}
		v.order("verb=freeze&broker=2", http.StatusNoContent)
		stuck := v.await("a word on the writer", func(now *view) bool { return strings.HasPrefix(now.Now, "Too few brokers run") })
		if stuck.Lesson != nil {
			v.t.Errorf("the lesson of the first fault is shown for the second: %+v", stuck.Lesson)
		}

		v.order("setup=weak-acks", http.StatusNoContent)
		v.await("another cluster", func(now *view) bool { return now.Setup.risk == loneLeader && now.Count.Present == 1 })
		v.order("verb=isolate&broker=1", http.StatusNoContent)
		now := v.await("the lesson", func(now *view) bool { return now.Lesson != nil })
		if now.Lesson.Tone != bad || len(now.Count.Lost) == 0 || now.Count.Lost[0] != 2 {
			v.t.Errorf("%+v, %+v", now.Count, now.Lesson)
		}
	})
}

func TestFreePlay_TheDiaryTellsOfLinks_NotOfASlowBroker(t *testing.T) {
	visiting(t, func(v *visit) {
		v.watchers.Add(1)
		told := func(texts ...string) {
			for _, text := range texts {
				v.await(text, func(now *view) bool { return strings.Contains(fmt.Sprint(now.Entries), text) })
			}
		}
		v.order("verb=lose-large-packets&broker=1", http.StatusNoContent)
		told("Broker 1, the leader, loses the large packets", "is not acknowledged", "found the link between brokers 1 and 3 broken",
			"after the fault", "Broker 1 has broken links to most others, and is demoted")
		v.order("verb=pass-large-packets&broker=1", http.StatusNoContent)
		told("between brokers 1 and 3 no longer counts as broken")
		<-time.After(30 * time.Second)
		told("The others have reached broker 1 for long enough")
		v.order("verb=cut-one-way&broker=3&other=2", http.StatusNoContent)
		told("The way from broker 3 to broker 2 is cut.")
	})
}

func TestOrders_ThatAreRefused_DoNothing(t *testing.T) {
	visiting(t, func(v *visit) {
		const kill = "verb=kill&broker=1"
		if got := v.post(pageAddress, "http://127.0.0.1:8000", kill); got.Code != http.StatusForbidden {
			v.t.Errorf("from another origin: status %d", got.Code)
		}
		if got := v.post("http://lab.example", "http://lab.example", kill); got.Code != http.StatusMisdirectedRequest {
			v.t.Errorf("under another name: status %d", got.Code)
		}
		w := httptest.NewRecorder()
		v.handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, pageAddress+"/orders?"+kill, nil))
		if w.Code != http.StatusMethodNotAllowed {
			v.t.Errorf("with GET: status %d", w.Code)
		}
		tooLong := kill + "&x=" + strings.Repeat("x", formBytesMax)
		for _, order := range []string{"", "scenario=none", "setup=none", "speed=9", "%", tooLong} {
			v.order(order, http.StatusBadRequest)
		}
		for _, order := range []string{"step=next", "verb=kill&broker=4", "verb=kill", "verb=melt&broker=1",
			"verb=cut&broker=1&other=1", "verb=cut-one-way&broker=1", "verb=start&broker=1", "verb=recover"} {
			v.order(order, http.StatusConflict)
		}
		if now := v.latest.Load(); len(now.Entries) != 1 || now.Story != nil {
			v.t.Errorf("something has happened: %+v", now)
		}
		v.order("scenario=defaults", http.StatusNoContent)
		v.await("the scenario", func(now *view) bool { return now.Story != nil && now.Story.Waits })
		v.order(kill, http.StatusConflict)
	})
}

func FuzzParseOrder(f *testing.F) {
	for _, order := range []string{"verb=cut&broker=1&other=99999999999", "scenario=accident", "setup=", "speed=slow", "step"} {
		f.Add(order)
	}
	f.Fuzz(func(t *testing.T, order string) {
		form, _ := url.ParseQuery(order) // keeps the pairs that could be parsed
		if do, err := parseCommand(NewRunner(clock.Real{}, "test"), form); (do == nil) == (err == nil) {
			t.Errorf("%q: %v", order, err)
		}
	})
}
