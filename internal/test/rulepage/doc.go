// Package rulepage keeps maintainers/rules.md true. Its tests generate the page's tables from the first sentence of each
// failover rule's comment. They also check the form of those comments, and the names in the rest of the page. To write the tables again:
//
//	go test ./internal/test/rulepage -update
package rulepage
