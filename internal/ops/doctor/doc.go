// Package doctor gathers the facts that package risk judges: brokers, topics, their writers and their readers.
//
// # Invariants
//
//  1. It changes nothing. It fetches records only to see whether a group has more left than markers.
//  2. A question that is not answered becomes an Unknown of the facts, never a default.
//  3. One request asks about all topics, or all groups, at once.
package doctor
