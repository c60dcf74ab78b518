// Package base is the lowest layer of fsm: IDs, errors, limits, levels, name validation, and the persistent containers that the other
// layers are built from.
//
// Errors, limits and validation decide the results of commands, so they are frozen for each level.
package base
