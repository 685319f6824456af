// Package peer holds this broker's connections to the others: one for each broker
// and purpose, made when somebody has something to say, proven by package auth,
// and made again when they end. Requests are pipelined.
//
// What it is not: it does not know what the requests mean, it decides nothing about
// who is alive (it reports what it saw), and it answers nobody (package server
// does).
//
// Invariants
//
//  1. A request is answered exactly once, or fails: with its context, with the
//     connection, or with the attempt to make one.
//  2. Nothing but the proof is sent before the other side has proved who it is.
//  3. What waits is bounded, and so is every frame.
//
// Goroutines: one for each link that was ever used, which connects and writes; and
// one for each connection, which reads; and one for each running DNS lookup. Close ends them and waits.
//
// Locks: Peers.mu and connection.mu are leaves; neither is held across a wait.
//
// # File map
//
//	peers.go       Peers, its options, and the purposes of connections
//	run.go         the goroutines, and Close
//	places.go      the HOST:PORT at which each broker is looked for
//	dial.go        from a HOST:PORT to a proven connection, and what a refusal shows
//	link.go        the queue for one broker and purpose, and reconnecting
//	connection.go  the proof, and the requests on one connection
//	client.go      sending a request and waiting for its response
//	ask.go         calls that are encoded as JSON
//	members.go     the transport of the metadata quorum
//	recall.go      the question of a starting broker to the voters
//	tunnel.go      dedicated connections, for pushes and for the console's users
//	probe.go       testing a link
//	relay.go       going around a broken link
//	errors.go      the errors that callers tell apart
package peer
