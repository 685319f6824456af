//go:build !race

package invariant

// expensive is set by the linker's flag -X. A build tag would compile every package above this one a second time.
var expensive string

// ExpensiveEnabled tells whether Expensive runs its checks.
var ExpensiveEnabled = expensive == "on"
