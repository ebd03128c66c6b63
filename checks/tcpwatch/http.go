package tcpwatch

import "strconv"

// isRequest reports whether data starts an HTTP/1 request: upper-case letters and a space.
func isRequest(data []byte) bool {
	for i, c := range data {
		if c == ' ' {
			return i >= 3
		}
		if c < 'A' || c > 'Z' || i >= 16 {
			return false
		}
	}
	return false
}

// statusOf returns the status code if data starts an HTTP/1 response, and otherwise 0.
func statusOf(data []byte) int {
	const line = "HTTP/1.x 200"
	if len(data) < len(line) || string(data[:7]) != line[:7] || data[8] != ' ' {
		return 0
	}
	code, _ := strconv.ParseUint(string(data[9:12]), 10, 16) // 0 unless all are digits
	return int(code)
}
