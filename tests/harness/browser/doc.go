// Package browser drives Chromium for the tests of the console and the lab, which are beside it. All of it needs the
// build tag rig.
//
// # Invariants
//
//  1. A test fails if one of its pages breaks its content security policy, has an error in a script, opens a dialog,
//     lacks an asset, or asks an origin that the test has not opened. Page.Expect names a fault that must happen.
//  2. Chromium resolves no name but localhost, and reaches no address but 127.0.0.1.
//  3. A process has one Chromium. Each Open has cookies and storage of its own.
//  4. Every step waits for a condition, and ends the test if that does not come.
//
// Chromium is HOLDFAST_CHROMIUM, or else the first of its usual names on PATH.
package browser
