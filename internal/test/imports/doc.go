// Package imports tests that the import rules in .golangci.yaml also hold for indirect imports,
// which the linter does not see.
package imports
