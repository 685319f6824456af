// Package tiering checks the rules of tiered storage with an exhaustive search over a small model. It contains only
// tests, and shares no code with the brokers. docs/internals/decisions/0066-tiered-storage.md has the rules.
//
// The model has one partition with two replicas, an object store, and a second cluster that may attach the partition
// and claim the archive. A chunk holds one record. A scenario says how often each event may occur, and the search
// tries every order of those events. Commands reach the controller late, and a leader acts on old metadata.
//
// # What it demands
//
//  1. Every acknowledged record that nobody has deleted is on the leader's disk, or in the store where the manifest
//     says. The exceptions are a forced recovery, and an object that the store damaged after it was read back.
//  2. No reader gets another record than the acknowledged one.
//  3. A deleted record is never served again.
//  4. The owner's sweep deletes no object that the owner's manifest lists.
//
// # What it leaves out
//
// The model has no pages, transactions or clocks, and the store never loses a restore point. The wait after a claim is
// an assumption: every running cluster lists the store before that wait ends. The worlds test the real code.
package tiering
