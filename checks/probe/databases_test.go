package probe

import (
	"encoding/binary"
	"strings"
	"testing"

	"rhid/checks"
)

func TestDatabaseProblems(t *testing.T) {
	wantProblems(t, &mysqlOptions{Password: "a", PasswordFile: "b", Expect: "1"},
		"password_file: cannot be combined", "user: is missing", "expect: has no effect without query")
	wantProblems(t, &postgresOptions{CAFile: "c", ServerName: "db.example", User: "atm", Database: "atm", TLS: true})
	wantProblems(t, &postgresOptions{ServerName: "db.example", User: strings.Repeat("x", 64), Database: "a\x00b"},
		"server_name: has no effect without tls: true", `user: "x`, `database: "a\x00b" is not a name`)
	wantProblems(t, &postgresOptions{CertFile: "c", TLS: true}, "key_file: is missing")
	wantProblems(t, &mysqlOptions{CAFile: "c", User: "a\x00b"}, "ca_file: has no effect without tls: true",
		`user: "a\x00b" is not a name`)
	wantProblems(t, &mysqlOptions{SkipVerify: true, CAFile: "c", TLS: true}, "ca_file: has no effect with skip_verify")
}

// pg is a message of a PostgreSQL server.
func pg(kind string, fields ...string) string {
	body := strings.Join(fields, "")
	return kind + string(binary.BigEndian.AppendUint32(nil, uint32(len(body)+4))) + body
}

// pgErr is an ErrorResponse.
func pgErr(code, text string) string {
	return pg("E", "SFATAL\x00VFATAL\x00C"+code+"\x00M"+text+"\x00\x00")
}

func TestPostgresAnswers(t *testing.T) {
	t.Parallel()
	plain := &postgresOptions{}
	named := &postgresOptions{User: "atm"}
	request := pg("R", "\x00\x00\x00\x0a", "SCRAM-SHA-256\x00\x00")
	wantStates(t, []state{
		{"login asked for", plain, holds(request), "ok: the server accepts connections"},
		{"after notices, in parts", plain, holds(pg("N", "Mx\x00\x00"), pg("v", "\x00\x03\x00\x00\x00\x00\x00\x00"), request[:3], request[3:]),
			"ok: the server accepts connections"},
		{"starting up", plain, holds(pgErr("57P03", "the database system is starting up")),
			"answer: the server does not accept connections now: the database system is starting up (57P03)"},
		{"full", plain, holds(pgErr("53300", "sorry, too many clients already")),
			"answer: the server has too many connections: sorry, too many clients already (53300)"},
		{"login refused, no user set", plain, holds(pgErr("28000", `role "rhid" does not exist`)),
			`ok: the server accepts connections, and refused this login: role "rhid" does not exist (28000)`},
		{"login refused, user set", named, holds(pgErr("28000", `role "atm" does not exist`)),
			`answer: the server refused: role "atm" does not exist (28000)`},
		{"an error without text", plain, holds(pg("E", "\x00")), "answer: the server refused: no message (no code)"},
		{"an error with control characters", plain, holds(pgErr("\x1b[31m", "a\x1bb\nc")), `answer: the server refused: a b ("\x1b[31m")`},
		{"only notices", plain, holds(strings.Repeat(pg("N", "\x00"), answerLimit/5)), "answer: the target sends more than 65536 bytes..."},
		{"another protocol", plain, holds("HTTP/1.1 400"), `answer: the target does not speak PostgreSQL: answered "HTTP/1.1 400"`},
		{"an endless message", plain, holds("R\x7f\xff\xff\xff"),
			`answer: the target does not speak PostgreSQL: answered "R\x7f\xff\xff\xff"`},
		{"part of a message", plain, holds(request[:9]), "answer: no whole PostgreSQL answer within 1s"},
		{"no TLS", &postgresOptions{TLS: true}, holds("N"), "tls: the server does not offer TLS"},
		{"an error for TLS", &postgresOptions{TLS: true}, holds(pgErr("53300", "x")),
			"answer: the server answered the request for TLS with an error: it cannot serve connections now"},
		{"nonsense for TLS", &postgresOptions{TLS: true}, holds("220 mail"),
			`answer: the target does not speak PostgreSQL: answered "220 mail"`},
	})
}

const (
	myOK, mySwitch, myErr = 0x00, 0xfe, 0xff // first bytes of packets
	mySSL                 = 1 << 11          // capability flag
)

func myPacket(sequence byte, body []byte) []byte {
	return append([]byte{byte(len(body)), byte(len(body) >> 8), 0, sequence}, body...)
}

// myGreeting is the first packet of a MySQL server.
func myGreeting(capabilities uint16) string {
	body := "\x0a10.11.6-MariaDB\x00" + "\x01\x00\x00\x00" + "12345678" + "\x00" +
		string(binary.LittleEndian.AppendUint16(nil, capabilities)) + "\x2d\x02\x00\x08\x00\x15" + strings.Repeat("\x00", 10) +
		"123456789012\x00mysql_native_password\x00"
	return string(myPacket(0, []byte(body)))
}

// myErrPacket is an ERR packet.
func myErrPacket(sequence byte, code uint16, text string) string {
	return string(myPacket(sequence, append(binary.LittleEndian.AppendUint16([]byte{myErr}, code), text...)))
}

func TestMySQLAnswers(t *testing.T) {
	t.Parallel()
	plain := &mysqlOptions{}
	named := &mysqlOptions{User: "atm"}
	greeting := myGreeting(0xf7fe)
	again := string(myPacket(2, append([]byte{mySwitch}, "mysql_native_password\x0012345678901234567890\x00"...)))
	wantStates(t, []state{
		{"login taken", plain, inTurn(greeting, string(myPacket(2, []byte{myOK, 0, 0, 2, 0, 0, 0}))), "ok: the server accepts connections"},
		{"login refused, no user set", plain, inTurn(greeting, myErrPacket(2, 1045, "#28000Access denied for user 'rhid'")),
			"ok: the server accepts connections, and refused this login: Access denied for user 'rhid' (1045)"},
		{"login refused, user set", named, inTurn(greeting, myErrPacket(2, 1045, "#28000Access denied for user 'atm'")),
			"answer: the server refused: Access denied for user 'atm' (1045)"},
		{"another way to log in", plain, inTurn(greeting, again, myErrPacket(4, 1045, "#28000No")),
			"ok: the server accepts connections, and refused this login: No (1045)"},
		{"another way again and again", plain, inTurn(greeting, again, again, again, again),
			"answer: the login failed: ..."},
		{"full", plain, inTurn(myErrPacket(0, 1040, "Too many connections")),
			"answer: the server does not accept connections: Too many connections (1040)"},
		{"full at the login", plain, inTurn(greeting, myErrPacket(2, 1040, "#08004Too many connections")),
			"answer: the server refused: Too many connections (1040)"},
		{"an error without text", plain, inTurn(myErrPacket(0, 1040, " ")),
			"answer: the server does not accept connections: no message (1040)"},
		{"a greeting that breaks off", plain, inTurn(string(myPacket(0, []byte("\x0a10.11\x00abc")))),
			`answer: the target does not speak MySQL: answered "\n\x00\x00\x00\n10.11\x00abc"`},
		{"another version", plain, inTurn(string(myPacket(0, []byte("\x09old")))),
			`answer: the target does not speak MySQL: answered "\x04\x00\x00\x00\told"`},
		{"another protocol", plain, inTurn("SSH-2.0-OpenSSH_9.2\r\n"),
			`answer: the target does not speak MySQL: answered "SSH-2.0-OpenSSH_9.2\r\n"`},
		{"part of a greeting", plain, inTurn(greeting[:9]), "timeout: connected, but no MySQL greeting within 1s"},
		{"nonsense after the greeting", plain, inTurn(greeting, string(myPacket(2, []byte("what")))),
			`answer: the login failed: ...`},
		{"no TLS", &mysqlOptions{TLS: true}, inTurn(myGreeting(0xf7fe&^mySSL), myErrPacket(2, 1045, "#28000No")),
			"tls: the server does not offer TLS"},
	})
}

func FuzzPostgres(f *testing.F) {
	fuzzSession(f, []checks.Options{&postgresOptions{}, &postgresOptions{TLS: true}},
		pg("R", "\x00\x00\x00\x00"), pgErr("57P03", "starting"), pg("N", "\x00")+pgErr("28000", "no"), pg("E", "C\x00M\x00"),
		"E\x00\x00\x00\x04", "R\xff\xff\xff\xff")
}

func FuzzMySQL(f *testing.F) {
	fuzzSession(f, []checks.Options{&mysqlOptions{}, &mysqlOptions{TLS: true}},
		myGreeting(0xffff), myErrPacket(0, 1040, "full"), myGreeting(0xffff)+string(myPacket(2, []byte{myOK})),
		myGreeting(0xffff)+myErrPacket(2, 1045, "#28000no"), "\x01\x00\x00\x00\xff", "\x02\x00\x00\x00\x0a\x00")
}
