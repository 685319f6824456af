// Package planpages is the console's forms that change topics and groups. Each shows the plan of package plan,
// and then asks for a confirmation.
//
// # Invariants
//
// A confirmation works the plan out again. The change is refused if that fails in any part, or has a kind of
// loss that the browser has not been shown.
package planpages
