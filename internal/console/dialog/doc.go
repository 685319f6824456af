// Package dialog runs the three steps of a change in the web console: a form, a plan of the effects, and the
// confirmation. The packages with pages describe each change as a Dialog, and provide its templates. All
// forms read typed values with the functions in fields.go.
//
// # Invariants
//
//   - On confirmation the plan is computed again. The change is refused if any part of that computation fails, or if
//     the new plan has a kind of loss that the browser was not shown.
//   - A relative time means the same in the confirmation as in the plan.
//   - A password is typed only into the confirmation, and is never sent back to the browser.
package dialog
