# Turns the log of `go test -v` into a table: the test, what was measured, the figure.
BEGIN { print "\n== figures" }
function row(text,  i, what, figure) {
	what = text; figure = ""
	if ((i = index(text, ": ")) > 0) { what = substr(text, 1, i - 1); figure = substr(text, i + 2) }
	printf "%-32s | %-60s | %s\n", test, what, figure
}
/^=== (RUN|CONT|NAME) / { test = $3; next }
/^ *--- / { keep = 0 }
/^ +[a-z0-9_]+\.go:[0-9]+: / {
	sub(/^ +[a-z0-9_]+\.go:[0-9]+: /, "")
	keep = !/^(lab .* (is up after|ran for)|==|time=)/
	if (keep) row($0)
	next
}
/^        / && keep && !/^ +(===?|---|time=|PASS)/ { sub(/^ +/, ""); row($0) }
