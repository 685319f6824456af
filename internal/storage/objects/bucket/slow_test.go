package bucket

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"testing"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/storage/objects"
	"holdfast/tests/harness/objectstest"
)

func noise(size int) []byte {
	content := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content) // never fails
	return content
}

func TestSlowLink_EightChunksShareOneMegabit(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		guard, content := objects.NewGuard(w.begun(), clock.Real{}), noise(8<<20)
		w.net.SetUsualLink(vnet.Link{Bandwidth: 1_000_000 / 8 / 8})
		began := time.Now()
		var all sync.WaitGroup
		for i := range 8 {
			all.Go(func() { objectstest.Fails(t, guard.Put(t.Context(), fmt.Sprint(chunk, i), content), "") })
		}
		all.Wait()
		objectstest.Has(t, guard, chunk+"7", content)
		if n, took := len(w.seen()), time.Since(began); n != 9 || took < 15*time.Minute {
			t.Errorf("%d requests took %v", n, took)
		}
	})
}

func TestSlowLink_BuffersHideTheEndOfAnUpload(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		guard := objects.NewGuard(w.begun(), clock.Real{})
		w.fail(100, func(p http.ResponseWriter, q *http.Request) {
			time.Sleep(time.Second)
			p.WriteHeader(http.StatusContinue) // A late 100 Continue does not prove that the send buffers are empty.
			if clock.Wait(q.Context(), clock.Real{}, 4*time.Minute, nil) {
				w.answer(p, q)
			}
		})
		objectstest.Put(t, guard, chunk, make([]byte, 4<<20))
		objectstest.Fails(t, guard.Put(t.Context(), chunk, []byte("too few to be on their way")), objects.Hangs)
	})
}

// cutOff writes the first `left` bytes of a response body, calls `then`, and aborts the response.
type cutOff struct {
	http.ResponseWriter
	left int
	then func()
}

func (c *cutOff) Write(p []byte) (int, error) {
	n, err := c.ResponseWriter.Write(p[:min(len(p), c.left)])
	if c.left -= n; n < len(p) {
		c.ResponseWriter.(http.Flusher).Flush()
		c.then()
		panic(http.ErrAbortHandler)
	}
	return n, err
}

func (w *world) cutAfter(bytes int, isSilent bool) http.HandlerFunc {
	return func(p http.ResponseWriter, q *http.Request) {
		w.answer(&cutOff{p, bytes, func() {
			if isSilent {
				<-q.Context().Done()
			}
			time.Sleep(time.Millisecond) // let the written bytes arrive
		}}, q)
	}
}

func TestGet_GoesOnWhereItBroke(t *testing.T) {
	for _, isSilent := range []bool{false, true} {
		inWorld(t, func(t *testing.T, w *world) {
			s, content := w.begun(), noise(100_000)
			objectstest.Put(t, s, chunk, content)
			w.fail(100, w.cutAfter(3000, isSilent))
			objectstest.Has(t, s, chunk, content)
			if got, err := s.Get(t.Context(), chunk, 77, 30_001); err != nil || string(got) != string(content[77:30_078]) {
				t.Errorf("got %d bytes and error %v", len(got), err)
			}
		})
	}
}

func TestGet_OfLostDataEndsSoon(t *testing.T) {
	for name, answers := range map[string]func(w *world) []http.HandlerFunc{
		"500":            func(*world) []http.HandlerFunc { return []http.HandlerFunc{refuse(500, "InternalError", "")} },
		"503":            func(*world) []http.HandlerFunc { return []http.HandlerFunc{refuse(503, "SlowDownRead", "")} },
		"breaks":         func(w *world) []http.HandlerFunc { return []http.HandlerFunc{w.cutAfter(0, false)} },
		"silent":         func(w *world) []http.HandlerFunc { return []http.HandlerFunc{w.cutAfter(0, true)} },
		"silent halfway": func(w *world) []http.HandlerFunc { return []http.HandlerFunc{w.cutAfter(5, true), w.cutAfter(0, true)} },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				s, began := w.begun(), time.Now()
				w.fail(100, answers(w)...)
				if _, err := s.Get(t.Context(), chunk, 0, 10); err == nil || time.Since(began) > 31*time.Second {
					t.Errorf("got error %v after %v", err, time.Since(began))
				}
			})
		})
	}
}
