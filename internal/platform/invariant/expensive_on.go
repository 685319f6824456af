//go:build race

package invariant

// ExpensiveEnabled tells whether Expensive runs its checks.
const ExpensiveEnabled = true
