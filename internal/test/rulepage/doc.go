// Package rulepage keeps maintainers/rules.md true. Its tests generate the page's tables from the comments of the
// failover rules, and check the names in the rest of the page. To write the tables again:
//
//	go test ./internal/test/rulepage -update
package rulepage
