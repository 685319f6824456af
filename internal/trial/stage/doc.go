// Package stage is the lab: a page on which a testbed is drawn and harmed, and scenarios that do it step by step.
//
// # Invariants
//
//  1. Whatever is said about a record comes from a picture of the testbed. A scenario only knows how it should end.
//  2. The testbed's time stands between two steps of a scenario, and a step ends at a condition, not after a time.
//  3. One goroutine, the conductor's, has the testbed. Requests send it orders.
//
// # File map
//
//	alone.go      a scenario without a browser, as text
//	setup.go      the settings that can be tried
//	scenario.go   the scenarios, and their verdict
//	steps.go      their steps
//	steps_disk.go those with a slow disk
//	steps_unread.go those with a reader that is away
//	stage.go      a testbed whose time passes
//	diary.go      what has happened, in sentences
//	lesson.go     what a write waits for; why something was lost, or nothing
//	conductor.go  the page's testbed: free play and scenarios
//	page.go       the routes of the page, which is page.html, lab.css and lab.js
package stage
