//go:build !linux

package vnet

// Read implements net.Conn.
func (w *Watched) Read(p []byte) (int, error) { return w.blocking(w.Conn.Read, p) }

// Write implements net.Conn.
func (w *Watched) Write(p []byte) (int, error) { return w.blocking(w.Conn.Write, p) }
