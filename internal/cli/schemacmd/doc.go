// Package schemacmd is holdfast schema. It reaches the cluster's registry through the brokers' own port, with the user's rights.
//
// # Invariants
//
//  1. Status 10 is the registry's verdict on a schema or an id. A question that got no answer never ends with 0 or 10.
//  2. Nothing is deleted without a confirmation, and a version that was confirmed is named by its number.
package schemacmd
