// Package display turns names, numbers and lists into text for people. What a cluster has sent stays text.
package display
