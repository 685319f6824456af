// Package detour decides, on the active controller, what is done about broken links between brokers: which of them the metadata
// notes, which leaders are asked to yield, and whether another voter should be the controller.
//
// It is pure. What it is not: it chooses no leader (package controller does), and demotes nobody (package slow does).
//
// # Invariants
//
//  1. Only links between members whose heartbeats arrive are noted, and only after they were reported for a while. A broker that was
//     frozen or cut off for a moment comes back with reports that are out of date.
//  2. No leadership is ended that its leader has not yielded. Questions and answers travel on heartbeats, a few at a time: a
//     leader that is live gets those through, whatever else it loses.
//  3. The role of controller goes only to a voter that reaches more members.
//  4. A new controller has no evidence. It keeps what is noted until it has some.
//
// judge.go has the reports and the notes, heir.go the choice of a controller, and yields.go the questions to leaders.
package detour
