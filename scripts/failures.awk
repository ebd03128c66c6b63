# Lists the failed tests in a log of `go test`, each with the last lines of its report.
# Messages that begin with "== " are dumps, and are left out.
BEGIN { most = 15; print "\n== failed" }
# A report follows the verdict on its test, or with -v comes before it, behind
# the name of the test that speaks.
function keep(text) {
	sub(/^ +/, "", text)
	line[test, n[test]++] = substr(text, 1, 240)
}
function flush(t,  i) {
	for (i = (n[t] > most ? n[t] - most : 0); i < n[t]; i++) print "    " line[t, i]
	n[t] = 0
}
function verdict(name, failed) {
	if (test != "" && failing[test]) flush(test)
	test = name
	failing[name] = failed
	if (!failed) { n[name] = 0; return }
	print "--- FAIL: " name
	flush(name)
}
/^=== (RUN|PAUSE|CONT|NAME) / { if (failing[test]) flush(test); test = $3; failing[test] = 0; next }
/^ *--- FAIL: / { verdict($3, 1); next }
/^ *--- (PASS|SKIP): / { verdict($3, 0); next }
/^(ok|PASS|FAIL)/ { if (failing[test]) flush(test); test = "" }
/^(panic|fatal error): |^WARNING: DATA RACE/ { print substr($0, 1, 200) }
/^FAIL\t/ { print }
test != "" && /^ +[a-z0-9_]+\.go:[0-9]+: / && !/^ +[a-z0-9_]+\.go:[0-9]+: == / { keep($0) }
END { if (failing[test]) flush(test) }
