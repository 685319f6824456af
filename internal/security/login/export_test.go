package login

// Remembered is how many addresses are remembered.
func Remembered(t *AttemptLimiter) int { return len(t.addresses) }
