// Package integration has the SDK's tests that use remittest. They are not beside their packages, because go mod
// tidy follows the tests of imported packages, and would add the server's modules to every application's go.sum.
package integration
