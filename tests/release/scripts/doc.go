// Package scripts runs the start scripts of the compat image with this machine's shell, and a program that only says how
// it was called. tests/release/install runs them in the image.
package scripts
