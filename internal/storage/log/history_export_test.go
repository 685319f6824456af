package log

// ForgetReaders returns how many readers of history there were.
func (l *Log) ForgetReaders() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.mu.cursors.clear()
	return len(l.mu.cursors.sweeps)
}
