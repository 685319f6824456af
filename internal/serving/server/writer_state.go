package server

// writerState says who may write the replies of a connection. There are three parties:
//
//   - The reader writes a reply that is ready at once, if no earlier one is owed. It queues all others.
//   - The drainer is a goroutine that writes the queue. It then sleeps until the watch comes by, because a new goroutine
//     would have to grow its stack again.
//   - Whoever completes a lone request may borrow the queue from the sleeping drainer, and write the reply without waking it.
//
// The lock of conn.queue guards the state. Its methods only decide: the caller acts on their result after unlocking.
// Whoever ends the drainer's sleep sends once on conn.more, and the drainer always receives that call.
type writerState uint8

const (
	noDrainer     writerState = iota // Nothing is owed, and there is no drainer.
	sleeping                         // Nothing is owed, and the drainer sleeps.
	sleepingPoked                    // As sleeping, but it has taken a poke that may be for the request that is being begun.
	sleepingOwed                     // The drainer sleeps until the first reply in the queue may be ready.
	draining                         // The drainer has the queue, or has been called to it.
	borrowed                         // The completer of a request has the queue, and the drainer sleeps.
	borrowedAwake                    // As borrowed, but the drainer has woken up and waits for a call.
)

// writerAction is what the caller does after a change of writerState.
type writerAction uint8

const (
	doNothing    writerAction = iota
	startDrainer              // Start a goroutine that drains.
	callDrainer               // Send on conn.more.
	setAlarm                  // Have the drainer poked at the request's deadline.
	drainNow                  // The drainer drains.
	awaitCall                 // The drainer receives from conn.more, and then drains.
	sleepOn                   // The drainer sleeps again.
	endDrainer                // The drainer's goroutine ends.
)

// isOwed reports whether replies are queued or being written from the queue. Otherwise the reader may write.
func (s writerState) isOwed() bool { return s >= sleepingOwed }

// queued is called by the reader after it has added a reply. isWaiting is true if the reply was not ready a moment ago,
// so that a poke or its deadline must come before it can be written.
func (s *writerState) queued(isWaiting bool) writerAction {
	switch {
	case s.isOwed():
		return doNothing
	case *s == noDrainer:
		*s = draining
		return startDrainer
	case *s == sleeping && isWaiting:
		*s = sleepingOwed
		return setAlarm
	}
	*s = draining
	return callDrainer
}

// drained is called by the drainer when the queue is empty. It counts as sleeping from then on, so there is never a second one.
func (s *writerState) drained() { *s = sleeping }

// abandoned is called by the drainer when it drops the queue and ends, because the connection is gone.
func (s *writerState) abandoned() { *s = noDrainer }

// woke is called by the drainer after anything but a call has woken it: a poke, the watch or the end of the connection.
func (s *writerState) woke(isPoked bool) writerAction {
	switch {
	case *s == draining:
		return awaitCall
	case *s == borrowed:
		*s = borrowedAwake
		return awaitCall
	case *s == sleepingOwed:
		*s = draining
		return drainNow
	case isPoked:
		*s = sleepingPoked
		return sleepOn
	}
	*s = noDrainer
	return endDrainer
}

// borrow reports whether the completer of the only queued request now has the queue.
func (s *writerState) borrow() bool {
	if *s != sleepingOwed {
		return false
	}
	*s = borrowed
	return true
}

// giveBack ends a borrow. isEmpty is true if the reply is written whole, and no other is queued.
func (s *writerState) giveBack(isEmpty bool) writerAction {
	if isEmpty && *s == borrowed {
		*s = sleeping
		return doNothing
	}
	*s = draining
	return callDrainer
}
