package login

// Remembered is how many addresses are remembered.
func Remembered(t *Tries) int { return len(t.addresses) }
