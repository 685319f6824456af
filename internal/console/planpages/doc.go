// Package planpages provides the web console's forms that change topics and groups. Each form first shows the
// effects of the change, as computed by package plan, and then asks for confirmation. Package pages adds the forms
// to the console.
//
// # Invariants
//
// On confirmation the plan is computed again. The change is refused if any part of that computation fails, or if
// the new plan has a kind of loss that the browser was not shown.
package planpages
