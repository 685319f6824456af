// Package doctor gathers the facts about brokers, topics, producers and consumer groups that package risk assesses.
// The `holdfast doctor` command and the console call it.
//
// # Invariants
//
//   - It changes nothing in the cluster. It fetches records only to check whether a group's remaining lag consists
//     of transaction markers.
//   - A request that fails is recorded as unknown in the facts, and is never replaced by a default value.
//   - Requests are batched: one request covers all topics or all groups.
package doctor
