package log

// ForgetReaders clears the tracked readers of old data, and returns how many there were.
func (l *Log) ForgetReaders() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.mu.cursors.clear()
	return len(l.mu.cursors.sweeps)
}
