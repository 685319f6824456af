package schema

import (
	"errors"
	"fmt"
)

// Code is an error code of the Confluent Schema Registry API. Its first three digits are the HTTP status.
type Code int

// The error codes. The codes with HTTP status 503 are specific to Holdfast.
const (
	BadRequest        Code = 400
	NoRoute           Code = 404
	WrongMethod       Code = 405
	Incompatible      Code = 409
	BodyTooLarge      Code = 413
	TooManyLogins     Code = 429
	NoLogin           Code = 40101
	Forbidden         Code = 40301
	NoSubject         Code = 40401
	NoVersion         Code = 40402
	NoSchema          Code = 40403
	SubjectDeleted    Code = 40404
	SubjectNotDeleted Code = 40405
	VersionDeleted    Code = 40406
	VersionNotDeleted Code = 40407
	NoConfig          Code = 40408
	NoMode            Code = 40409
	InvalidSchema     Code = 42201
	InvalidVersion    Code = 42202
	InvalidLevel      Code = 42203
	InvalidMode       Code = 42204
	NotPermitted      Code = 42205
	Referenced        Code = 42206
	InvalidSubject    Code = 42208
	TooLarge          Code = 42209
	InvalidRuleSet    Code = 42210
	Throttled         Code = 42901
	InternalError     Code = 50001
	Unavailable       Code = 50301 // Unavailable means that the request failed and changed nothing.
	OutcomeUnknown    Code = 50302 // OutcomeUnknown means that the change may or may not have been applied.
)

// Status returns the HTTP status for the error code.
func (c Code) Status() int {
	if c >= 1000 {
		return int(c) / 100
	}
	return int(c)
}

// Error is the JSON body of a schema registry error response.
type Error struct {
	Code    Code   `json:"error_code"`
	Message string `json:"message"`
}

func (e *Error) Error() string { return e.Message }

// Errorf returns an *Error with the given code and a formatted message.
func Errorf(code Code, format string, args ...any) error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// CodeOf returns the registry error code of err. It returns 0 for nil, and InternalError for an error that has no
// code.
func CodeOf(err error) Code {
	if err == nil {
		return 0
	}
	if e, is := errors.AsType[*Error](err); is {
		return e.Code
	}
	return InternalError
}

// ErrDisputed is the error for a schema id under which a mirror's or a restore's source had a different schema. See
// Schema.IsDisputed.
var ErrDisputed = errors.New("the source of a link or a restore had another schema under this id, which records from there mean")
