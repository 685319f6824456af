// Package reach says which brokers reach each other: when one broker takes a link for broken, and what follows from a set of
// broken links.
//
// It is pure. What it is not: it sends no probe (package peer does), and it moves nothing (package detour has that done).
//
// # Invariants
//
//  1. A link is sound only by a probe: a new connection, and a large message in each direction.
//  2. A link is broken for both of its ends if the probes of one end fail.
//  3. A slow probe breaks no link, and neither does a single failure.
//  4. A broker probes one other a second. More probes need a reason, and each reason is about one link.
//
// link.go has one link, tracker.go the links of one broker, and broken.go the broken ones of a cluster.
package reach
