// Package queues tests share groups under faults. A share group consumes records from three real brokers while
// consumers and brokers are killed, one or all machines lose power and, in a full run, disks are slow. The share
// consumers use franz-go. They accept most records, release some once, reject some, and crash on a few. The test
// requires:
//
//  1. Every record is accepted or has a copy in the dead letter topic. A record whose rejection was confirmed has
//     such a copy.
//  2. No record is confirmed as accepted twice, or is delivered to a fetch that was sent after the acceptance was
//     confirmed.
//  3. The group's own counters add up to the number of records, and no record is dropped or expired.
//
// Acquisitions are not persisted. So a deposed leader that does not know about its successor yet may deliver
// records that the successor has confirmed, although the deposed leader can confirm nothing itself. The check
// counts such deliveries, and allows no other redelivery of a confirmed record.
//
// The history is captured from the consumers' connections, because the client reports neither when it sent a fetch
// nor which offsets a response confirms. Each consumer therefore runs in the test's process, and its crash is
// simulated by closing its connections.
//
//	history.go  the consumers' requests and responses, and the check of that history
//	tap.go      a connection wrapper that records the history
package queues
