package login

// Remembered returns the number of addresses that the limiter tracks.
func Remembered(t *AttemptLimiter) int { return len(t.addresses) }
