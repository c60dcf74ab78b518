// Package outcome marks the errors that middleware turns into responses.
package outcome

// An Error comes from the authorizer of an authorization. The same error from elsewhere, such as a handler's own write, is not about the caller.
type Error struct{ Err error }

func (e Error) Error() string { return e.Err.Error() }

func (e Error) Unwrap() error { return e.Err }
