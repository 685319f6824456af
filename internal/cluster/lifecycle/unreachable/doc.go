// Package unreachable decides how the active controller reacts to broken network links between brokers: which links
// are recorded in the metadata, which partition leaders are asked to yield (give up leadership), and whether
// another voter should become the controller. Package lifecycle passes in the reports from heartbeats and submits
// the resulting commands.
//
// The package does no I/O. It does not choose new leaders (package controller does) or demote brokers (package
// slowbroker does).
//
// # Invariants
//
//  1. A broken link is recorded only if heartbeats arrive from both of its ends, and only after it has been
//     reported for a while. The delay is needed because a broker that was briefly frozen or disconnected comes back
//     with outdated reports.
//  2. A leader is replaced only after it has agreed to yield. Requests and replies travel in heartbeats, a few at a
//     time, because a live leader's heartbeats get through even if its other traffic is lost.
//  3. The controller role moves only to a voter that reaches more members.
//  4. A new controller starts without reports. It keeps the recorded links until it has evidence of its own.
//
// evaluator.go handles the reports and the recorded links, successor.go the choice of a new controller, and
// yields.go the requests to leaders.
package unreachable
