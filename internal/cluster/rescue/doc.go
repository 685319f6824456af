// Package rescue brings a cluster back whose metadata quorum has lost its majority for
// good: offline, on the data directories that have survived.
//
// What it is not: it decides nothing (package survivor does), it changes nothing at other
// brokers, and it touches no record of any topic.
//
// # One founding, step by step
//
// A crash between any two steps leaves a directory that is what it was, or one that says
// that it is Recovering: no broker opens it, and the same call goes on.
//
//  1. The metadata is copied to holdfast.kept/metadata.FOUNDING, durably.
//  2. The identity names the founding, that it is Recovering, and the new id of a copy.
//  3. The metadata is made: a snapshot with this broker as the only voter, or that of a
//     directory that joins.
//  4. The identity says that it is done.
package rescue
