// Package browser drives Chromium for the tests of the web console and the lab. Those tests are in this directory.
// The whole package needs the build tag rig.
//
// # Invariants
//
//  1. A test fails if one of its pages violates its content security policy, has a script error, opens a dialog,
//     lacks an asset, or sends a request to an origin that the test has not opened. Page.Expect declares such a
//     fault as required instead.
//  2. Chromium resolves no host name except localhost, and connects to no address except 127.0.0.1.
//  3. A test process runs one Chromium. Each call of Open gets its own cookies and storage.
//  4. Every step waits for a condition, and fails the test if the condition is not met in time.
//
// The browser is the program named by HOLDFAST_CHROMIUM, or else the first of Chromium's usual program names on
// PATH.
package browser
