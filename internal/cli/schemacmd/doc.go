// Package schemacmd implements `holdfast schema`. Package cli adds it to the root command. It reaches the cluster's
// schema registry through the brokers' Kafka port, with the user's ACL permissions.
//
// # Invariants
//
//  1. Exit status 10 means that the registry gave a negative result for a schema or an id. A request that got no
//     response never ends with status 0 or 10.
//  2. Nothing is deleted without confirmation, and a confirmed version is deleted by its number.
package schemacmd
