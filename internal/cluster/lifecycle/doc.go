// Package lifecycle is a broker among others: how it comes into a cluster, says that
// it lives, learns who has died, and leaves in order. Where this node leads the
// metadata quorum it also keeps the sessions of all brokers.
//
// What it is not: it decides nothing about partitions. What a broker's coming, going
// or silence means for them is the controller's decision; who may found a cluster is
// package founding's.
//
// # Sessions
//
// Every broker sends a heartbeat to the leader of the quorum. The contact is noted on
// the monotonic clock when it arrives, before anything is decided with it: a slow
// controller does not make others late. A new leader gives every broker a fresh
// session, and so does one that was itself held up.
//
// # Proof of death
//
// A process that ends takes its listener with it. Two brokers have to see that: one
// whose connection ended and whose next one was refused, and the leader of the
// quorum, which connects anew when it is told. One broker's word, a reset alone, or
// silence prove nothing; they wait for the session to end. What was proved holds for
// one broker epoch, and until the broker answers a question that was asked after its end
// was seen. Whatever else comes from it may have been under way when it died.
//
// Invariants
//
//  1. Whoever is fenced was silent for a whole session, is proven dead, or has asked for it.
//  2. A report of a death is repeated to whoever leads until the metadata shows it
//     or the broker answers again.
//  3. A stop in order waits until the leaders have moved and every live broker knows.
//  4. Nothing here waits while a lock is held; mu of each type is a leaf. telling is held
//     while Options.Isolated runs, which never waits.
//
// Deviations from Apache Kafka:
//   - A leader that has not heard the controller for a session refuses writes with
//     NOT_LEADER_OR_FOLLOWER.
//   - A broker whose disk is nearly full hands its leaderships to others and leaves
//     the ISRs at once.
//   - A broker whose disk hangs asks to be fenced, and disconnects its clients.
//   - A controller that has been gone for five minutes loses its vote, if another
//     one can take it or enough are left, unless controller.voters names it.
//   - A copy of a live broker's data directory does not start elsewhere while that
//     broker answers.
//
// # File map
//
//	lifecycle.go  Lifecycle: options, what the metadata tells
//	member.go     this broker: registering, heartbeats, leaving
//	heartbeater.go  whom heartbeats go to, and what their answers say: values
//	controller_timeout.go  how long the controller's answer is waited for
//	hang.go       this broker while its disk hangs
//	slow_brokers.go  how fast brokers are, on heartbeats; demoting a slow one
//	round_trip.go the round trip to the nearest other broker
//	peer_links.go  probes of this broker's links
//	broken_links.go  broken links, on heartbeats; what the controller does about them
//	faults.go, faults_on.go  planted faults
//	sessions.go   the controller's side: heartbeats, fencing
//	clocks.go     readings of the clocks, and their median, on heartbeats
//	contacts.go   who was heard when, and whose session is over: a value
//	death.go      proof of death, on both sides
//	witness.go    what one broker has seen of the ends of others: a value
//	upkeep.go     what the controller starts by itself: relief of leaders, replication
//	voters.go     the controller chooses who votes on metadata
//	regrow.go     copies that are made again after a founding anew
//	leader_balance.go  leaders move back to the preferred replicas
//	preferred_leader_timer.go when to look for those: a value
//	recovery.go   partitions without a leader
//	marks.go      high watermarks of partitions that others hold
//	found.go      founding or joining a cluster
//	request.go    a command's request for a new cluster
//	run.go        the goroutines
package lifecycle
