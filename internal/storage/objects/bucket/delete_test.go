package bucket

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/objects/httpstore"
	"holdfast/tests/harness/objectstest"
)

// filled adds n objects directly to the mock, and returns their names.
func (w *world) filled(n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprint(chunk, i))
		w.objects["prod/"+names[i]] = nil
	}
	return names
}

func TestDeleteAll_OneRequestForAThousand(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		gone, err := w.open().DeleteAll(t.Context(), objectstest.Permit(t), w.filled(2500))
		requests := w.seen()
		if gone != 2500 || err != nil || len(w.objects) != 0 || len(requests) != 3 {
			t.Fatalf("%d are gone and %d left after %d requests, with error %v", gone, len(w.objects), len(requests), err)
		}
		if headers := strings.ToLower(fmt.Sprint(requests[0].Header)); strings.Contains(headers, "checksum") {
			t.Errorf("a batch has the headers %s", headers)
		}
	})
}

func TestDeleteAll_ALockedObjectKeepsNoOther(t *testing.T) {
	for _, code := range []string{"AccessDenied", "InternalError"} {
		inWorld(t, func(t *testing.T, w *world) {
			names := w.filled(1500)
			w.bucket.Locked = map[string]string{"prod/" + names[3]: code}
			gone, err := w.open().DeleteAll(t.Context(), objectstest.Permit(t), names)
			if fails(t, err, objects.Denied, names[3]); gone != 1499 || len(w.objects) != 1 {
				t.Errorf("with %s, %d are gone and %d left", code, gone, len(w.objects))
			}
		})
	}
}

func TestDeleteAll_WithoutBatches(t *testing.T) {
	for name, answer := range map[string]http.HandlerFunc{
		"not implemented": refuse(501, "NotImplemented", ""),
		"a proxy":         reply(405, "<html>"),
		"a policy":        refuse(403, "AccessDenied", ""),
		"says nothing":    reply(200, "<DeleteResult/>"),
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				names, began := w.filled(160), time.Now()
				w.bucket.Locked = map[string]string{"prod/" + names[0]: "AccessDenied"}
				w.fail(len(names), func(p http.ResponseWriter, q *http.Request) {
					time.Sleep(time.Second)
					w.answer(p, q)
				})
				w.faults = append([]http.HandlerFunc{answer}, w.faults...)
				gone, err := w.open().DeleteAll(t.Context(), objectstest.Permit(t), names)
				if fails(t, err, objects.Denied, names[0]); gone != 159 || len(w.objects) != 1 || time.Since(began) > 11*time.Second {
					t.Errorf("%d are gone and %d left after %v", gone, len(w.objects), time.Since(began))
				}
			})
		})
	}
}

func TestDeleteAll_EndsWhenNothingGoes(t *testing.T) {
	for name, c := range map[string]struct {
		answer   http.HandlerFunc
		requests int
	}{
		"denied":    {refuse(403, "AccessDenied", ""), 1 + objects.BatchMax},
		"throttled": {refuse(503, "SlowDown", ""), 1 + 2*httpstore.DeletionsAtOnce*httpstore.AttemptsMax},
		"failing":   {refuse(500, "InternalError", ""), 1 + 3*httpstore.DeletionsAtOnce*httpstore.AttemptsMax},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.fail(9000, c.answer)
				w.faults[0] = reply(501, "")
				gone, err := w.open().DeleteAll(t.Context(), objectstest.Permit(t), w.filled(3000))
				if n := len(w.seen()); gone != 0 || err == nil || n > c.requests {
					t.Errorf("%d are gone after %d requests, with error %v", gone, n, err)
				}
			})
		})
	}
}
