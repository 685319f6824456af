package unreachable_test

import "holdfast/internal/platform/invariant"

// With this, controller.Decide checks that brokers can read every record that it writes.
func init() { invariant.ExpensiveEnabled = true }
