package capture

import "encoding/binary"

// MaxTCPHeader is the size of a TCP header with the most options, in bytes.
const MaxTCPHeader = 60

// hasDuplicateSACK reports whether the first SACK block among a segment's TCP options lies below its acknowledgement
// number (RFC 2883, 4.1.1). The options may be truncated.
func hasDuplicateSACK(options []byte, ack uint32) bool {
	const (
		endOfList   = 0
		noOperation = 1
		sack        = 5

		kindAndLength = 2
		blockSize     = 8
	)
	for len(options) >= kindAndLength && options[0] != endOfList {
		if options[0] == noOperation {
			options = options[1:]
			continue
		}
		length := int(options[1])
		if length < kindAndLength || length > len(options) {
			return false
		}
		if options[0] == sack && length >= kindAndLength+blockSize {
			leftEdge := binary.BigEndian.Uint32(options[kindAndLength:])
			return int32(ack-leftEdge) > 0 //nolint:gosec // the distance is signed
		}
		options = options[length:]
	}
	return false
}
