package schema

import (
	"errors"
	"fmt"
)

// Code is an error code of Confluent's API. Its first three digits are the HTTP status.
type Code int

// The codes. Those of status 503 are ours.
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
	Broken            Code = 50001
	Unavailable       Code = 50301 // nothing was changed
	Unsettled         Code = 50302 // the change may have been made
)

// Status is the HTTP status.
func (c Code) Status() int {
	if c >= 1000 {
		return int(c) / 100
	}
	return int(c)
}

// Error is a refusal, as the API writes it.
type Error struct {
	Code    Code   `json:"error_code"`
	Message string `json:"message"`
}

func (e *Error) Error() string { return e.Message }

// Errorf makes an *Error.
func Errorf(code Code, format string, args ...any) error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// CodeOf is 0 for nil, and Broken for an error without a code.
func CodeOf(err error) Code {
	if err == nil {
		return 0
	}
	if e, is := errors.AsType[*Error](err); is {
		return e.Code
	}
	return Broken
}

// ErrDisputed is what is said of an id that Schema.IsDisputed.
var ErrDisputed = errors.New("the source of a link or a restore had another schema under this id, which records from there mean")
