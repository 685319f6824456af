// Package grouppages is the console's pages of consumer groups: how far each is behind, and why. Package lag
// finds that out.
package grouppages
