package control

import "errors"

// ErrRefused is wrapped by a Source that rejects a request as invalid.
var ErrRefused = errors.New("refused")

// ErrNotFound is wrapped by a Source when the requested object does not exist.
var ErrNotFound = errors.New("not found")

// ErrAway is wrapped by a Source when the node that has the data does not answer.
var ErrAway = errors.New("out of reach")

// ErrorCode tells a program why a request has failed. Unlike the message, a code is never reworded.
type ErrorCode string

// The codes of a Problem.
const (
	CodeFailed               ErrorCode = "failed"                // no other code applies
	CodeInvalidConfiguration ErrorCode = "invalid-configuration" // it is invalid, or a file that it names cannot be used
	CodeNeedsRestart         ErrorCode = "needs-restart"         // a reload cannot make this change
)

type codedError struct {
	error
	code ErrorCode
}

func (e codedError) Unwrap() error { return e.error }

// WithCode gives an error a code, which the server sends and CodeOf returns. It returns nil for nil.
func WithCode(err error, code ErrorCode) error {
	if err == nil {
		return nil
	}
	return codedError{err, code}
}

// CodeOf returns the code of an error. It is empty if the error does not come from a daemon.
func CodeOf(err error) ErrorCode {
	coded, _ := errors.AsType[codedError](err)
	return coded.code
}
