// Package diagnose is holdfast doctor. Package doctor collects its facts.
package diagnose
