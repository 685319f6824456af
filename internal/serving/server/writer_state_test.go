package server

import (
	"errors"
	"fmt"
	"testing"
)

// The search below runs the real writerState among models of the goroutines of a connection. A step of a goroutine is one
// section under the queue's lock, one channel operation, or the begin or the end of a write.

const searchedRequests = 4

// position is where a goroutine is in its code.
type position uint8

const (
	absent position = iota
	// the reader
	looksAtQueue
	looksAtReply
	queuesReady
	queuesWaiting
	// a completer
	completes
	tells
	givesBackWhole
	givesBackPart
	// the drainer
	drains
	awaitsHead
	sleeps
	wokeByPoke
	wokeByWatch
	awaitsCall
	// several of them
	writes
	calls
	starts
)

type connModel struct {
	writer writerState
	// Requests are numbered from 0. Those below `written` are written, and those below `queued` are in the queue or written.
	begun, queued, written int8
	isReady                [searchedRequests]bool
	isWriting              bool
	hasPoke, hasCall       bool
	reader                 position
	completers             [searchedRequests]position
	drainer                position
	fault                  string
}

func (m *connModel) beginWrite(request int8) {
	if m.isWriting || request != m.written {
		m.fault = fmt.Sprintf("reply %d is written out of turn", request)
	}
	m.isWriting = true
}

func (m *connModel) endWrite() {
	m.isWriting = false
	m.written++
}

func (m *connModel) call() {
	if m.hasCall {
		m.fault = "a call would block"
	}
	m.hasCall = true
}

func (m *connModel) startDrainer() {
	if m.drainer != absent {
		m.fault = "there are two drainers"
	}
	m.drainer = drains
}

// after returns where the reader or a completer goes on after an action.
func after(action writerAction) position {
	return map[writerAction]position{callDrainer: calls, startDrainer: starts}[action]
}

func (m connModel) readerSteps() []connModel {
	request := m.begun - 1
	switch m.reader {
	case absent:
		if m.begun == searchedRequests {
			return nil
		}
		m.begun++
		m.reader = looksAtQueue
		atOnce := m
		atOnce.isReady[request+1] = true
		m.completers[request+1] = completes
		return []connModel{m, atOnce}
	case looksAtQueue:
		m.reader = looksAtReply
		if m.writer.isOwed() {
			m.reader = queuesReady
		}
	case looksAtReply:
		m.reader = queuesWaiting
		if m.isReady[request] {
			m.beginWrite(request)
			m.reader = writes
		}
	case writes:
		m.endWrite()
		m.queued++
		m.reader = absent
	case queuesReady, queuesWaiting:
		m.queued++
		m.reader = after(m.writer.queued(m.reader == queuesWaiting))
	case calls:
		m.call()
		m.reader = absent
	case starts:
		m.startDrainer()
		m.reader = absent
	}
	return []connModel{m}
}

func (m connModel) completerSteps(request int8) []connModel {
	at := &m.completers[request]
	switch *at {
	case absent:
		return nil
	case completes:
		m.isReady[request] = true
		*at = tells
	case tells:
		poked := m
		poked.hasPoke = true
		poked.completers[request] = absent
		if m.written != request || m.queued != request+1 || !m.writer.borrow() {
			return []connModel{poked}
		}
		m.beginWrite(request)
		*at = writes
		return []connModel{m, poked}
	case writes:
		part := m
		part.isWriting = false
		part.completers[request] = givesBackPart
		m.endWrite()
		*at = givesBackWhole
		return []connModel{m, part}
	case givesBackWhole, givesBackPart:
		*at = after(m.writer.giveBack(*at == givesBackWhole && m.written == m.queued))
	case calls:
		m.call()
		*at = absent
	}
	return []connModel{m}
}

func (m connModel) drainerSteps() []connModel {
	at := &m.drainer
	switch *at {
	case drains:
		switch {
		case m.written == m.queued:
			m.writer.drained()
			*at = sleeps
		case m.isReady[m.written]:
			m.beginWrite(m.written)
			*at = writes
		default:
			*at = awaitsHead
		}
	case writes:
		m.endWrite()
		*at = drains
	case wokeByPoke, wokeByWatch:
		*at = map[writerAction]position{awaitCall: awaitsCall, drainNow: drains, sleepOn: sleeps}[m.writer.woke(*at == wokeByPoke)]
	default:
		return m.receiveSteps()
	}
	return []connModel{m}
}

// receiveSteps lets a drainer that waits on channels receive from each that has something.
func (m connModel) receiveSteps() (next []connModel) {
	at := m.drainer
	if m.hasCall && (at == sleeps || at == awaitsCall) {
		called := m
		called.hasCall = false
		called.drainer = drains
		next = append(next, called)
	}
	if m.hasPoke && (at == sleeps || at == awaitsHead) {
		m.hasPoke = false
		m.drainer = map[position]position{sleeps: wokeByPoke, awaitsHead: drains}[at]
		next = append(next, m)
	}
	return next
}

// steps returns the states after one step. It is an error if only the watch can act although a reply is not written.
func (m connModel) steps() ([]connModel, error) {
	next := append(m.readerSteps(), m.drainerSteps()...)
	for i := range searchedRequests {
		next = append(next, m.completerSteps(int8(i))...)
	}
	isStuck := len(next) == 0
	if m.fault != "" {
		return nil, errors.New(m.fault)
	}
	if isStuck && (m.written < searchedRequests || m.writer.isOwed()) {
		return nil, errors.New("a reply waits for the watch, or for ever")
	}
	if isStuck && m.drainer != absent && m.drainer != sleeps {
		return nil, errors.New("the drainer never ends")
	}
	if m.drainer == sleeps {
		m.drainer = wokeByWatch
		next = append(next, m)
	}
	return next, nil
}

// searchInterleavings returns the writer's states that it has reached. `mutant` replaces states after every step.
func searchInterleavings(mutant map[writerState]writerState) (map[writerState]bool, error) {
	reached := map[writerState]bool{}
	seen := map[connModel]bool{}
	for todo := []connModel{{}}; len(todo) > 0; {
		m := todo[len(todo)-1]
		todo = todo[:len(todo)-1]
		reached[m.writer] = true
		next, err := m.steps()
		if err != nil {
			return nil, fmt.Errorf("%w, in %+v", err, m)
		}
		for _, n := range next {
			if wrong, ok := mutant[n.writer]; ok {
				n.writer = wrong
			}
			if !seen[n] {
				seen[n] = true
				todo = append(todo, n)
			}
		}
	}
	return reached, nil
}

func TestWriterState_EveryInterleavingWritesEachReplyInOrder(t *testing.T) {
	reached, err := searchInterleavings(nil)
	if err != nil {
		t.Fatal(err)
	}
	if len(reached) != int(borrowedAwake)+1 {
		t.Errorf("reached the states %v, want all", reached)
	}
}

func TestWriterState_MutantsAreFound(t *testing.T) {
	for name, mutant := range map[string]map[writerState]writerState{
		"a poke before the request is queued is forgotten": {sleepingPoked: sleeping},
		"a wake during a borrow is forgotten":              {borrowedAwake: borrowed},
		"the reader may write during a borrow":             {borrowed: sleeping},
		"the reader may overtake a reply that waits":       {sleepingOwed: sleeping},
	} {
		if _, err := searchInterleavings(mutant); err == nil {
			t.Errorf("the search passes although %s", name)
		}
	}
}
