// Package frameworks runs one set of scenarios against a real server of each framework. Run it with make test-frameworks.
package frameworks
