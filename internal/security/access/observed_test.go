package access

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func ask(name string) DeniedRequest {
	return DeniedRequest{Request: Request{Principal: "User:a", Host: "h", Operation: Read, Resource: Topic, Name: name}}
}

func TestObserved_TheSameQuestionIsKeptOnce(t *testing.T) {
	begin := time.Unix(1000, 0)
	l := NewObserved(begin)
	for i := range 3 {
		l.Add(ask("t"), fmt.Sprint("v", i), begin.Add(time.Duration(i)*time.Second))
	}
	l.Add(ask("s"), "", begin)
	got := l.Refusals()
	if len(got) != 2 || got[0].Name != "s" || got[1].Count != 3 || got[1].First != begin || got[1].Last != begin.Add(2*time.Second) ||
		got[1].Software != "v2" || l.Lost() != 0 || l.Since() != begin {
		t.Errorf("%+v, %d lost", got, l.Lost())
	}
}

func TestObserved_IsBounded(t *testing.T) {
	l := NewObserved(time.Time{})
	for i := range refusalsMax + 5 {
		l.Add(ask(fmt.Sprint(i)), "", time.Time{})
	}
	l.Add(ask("0"), "", time.Time{}) // already recorded
	if n := len(l.Refusals()); n != refusalsMax || l.Lost() != 5 {
		t.Errorf("%d kept, %d lost", n, l.Lost())
	}
	l = NewObserved(time.Time{})
	for i := range 100 {
		l.Add(ask(strings.Repeat("x", bytesMax/10)+fmt.Sprint(i)), "", time.Time{})
	}
	if n := len(l.Refusals()); n != 9 || l.Lost() != 91 {
		t.Errorf("%d long names kept, %d lost", n, l.Lost())
	}
}
