// Package produce writes one record, and tells a refused write from one whose result is unknown.
package produce
