package probe

import (
	"fmt"
	"strings"

	"rhid/checks"
)

const (
	defaultDatabaseUser = "rhid"
	acceptsConnections  = "the server accepts connections"
)

// databaseLogin holds the keys that the mysql and postgres checks share.
type databaseLogin struct {
	// The check logs in with this password. Prefer `password_file`, which keeps it out of the configuration.
	Password string `yaml:"password" secret:"password"`

	// The check logs in with the first line of this file as its password.
	PasswordFile string `yaml:"password_file" secret:"file"`

	// The check runs this SQL statement after the login, and fails if the statement does.
	Query string `yaml:"query" secret:"sql"`

	// The first column of the query's first row must be exactly this text. Use it to tell a primary from a replica.
	Expect string `yaml:"expect"`
}

func (l *databaseLogin) hasPassword() bool { return l.Password != "" || l.PasswordFile != "" }

func (l *databaseLogin) loginProblems(user, database string) checks.Problems {
	ps := append(identifierProblems("user", user), identifierProblems("database", database)...)
	ps = append(ps, EitherKey("password", l.Password, "password_file", l.PasswordFile)...)
	if user == "" && (l.hasPassword() || l.Query != "") {
		ps.Add("user", "is missing: a password or a query needs an account to log in to")
	}
	if l.Expect != "" && l.Query == "" {
		ps.Add("expect", "has no effect without query")
	}
	return ps
}

func identifierProblems(key, name string) checks.Problems {
	if len(name) > 63 || strings.ContainsRune(name, 0) {
		return checks.Problems{{Key: key, Msg: fmt.Sprintf("%q is not a name of at most 63 bytes", checks.Cut(name, 80))}}
	}
	return nil
}

// compareResult checks the first value of a query's result, which is nil for NULL or no row.
func (l *databaseLogin) compareResult(s *session, value []byte) (good string) {
	if l.Expect == "" {
		return "logged in, and the query succeeded"
	}
	if value == nil {
		s.fail(checks.CauseAnswer, "the query returned no value, wanted %s", checks.Quoted(l.Expect))
	} else if string(value) != l.Expect {
		s.fail(checks.CauseAnswer, "the query returned %s, wanted %s", checks.Quoted(value), checks.Quoted(l.Expect))
	}
	return "logged in, and the query returned " + checks.Quoted(value)
}
