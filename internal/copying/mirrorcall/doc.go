// Package mirrorcall is what is asked and told about links, between commands and brokers and among brokers. It travels as JSON, so
// a field is never renamed. It is pure.
//
//	status.go  how far a link has come
//	call.go    questions and orders, with their answers
//	pattern.go which topics it copies
package mirrorcall
