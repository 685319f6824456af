// Package mirrorcall is what is asked and told about links, between commands and brokers and among brokers. It travels as JSON, so
// a field is never renamed. It is pure.
package mirrorcall
