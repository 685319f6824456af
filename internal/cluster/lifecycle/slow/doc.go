// Package slow decides, on the active controller, which broker is demoted for being slow or cut off, and when that ends.
//
// What it is not: it takes nobody out of an ISR. Leaders do, where enough others stay (package isr), so a wrong judgement
// costs speed or a spare copy, and never a record.
//
// # Invariants
//
//  1. A broker is slow only beside at least two others that are ten times as fast: where all are slow, a copy would be
//     given up for nothing.
//  2. A broker whose disk moves many bytes is busy. Demoted, it would write the same, and never catch up.
//  3. A new controller has no evidence, for a demotion or for its end.
package slow
