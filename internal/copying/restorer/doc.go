// Package restorer brings topics back from a restore point. A restore is a link whose source is the point: package mirror
// copies its records, and the active controller then commits the offsets of groups and opens the topics.
//
// # Invariants
//
//  1. A restore only reads its store.
//  2. Its topics open together, and only when every partition has reached the end that the point names. An operator who opens
//     them earlier leaves an entry in the loss ledger.
//  3. It replaces nothing: no topic, user, quota or setting of a group that is here, and no higher offset.
//  4. All that it needs to go on is in the metadata.
//  5. The schemas of its point are in the registry before any of its topics exists.
package restorer
