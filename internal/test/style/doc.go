// Package style tests the conventions of CONTRIBUTING.md that the linter has no rule for.
package style
