package identity

import (
	"encoding/base64"
	"slices"
	"strings"
)

// A record's signature is the last field of its JSON body, so it stays with the record when a node relays or
// stores it.
const (
	signatureField = `"signature":"`
	signatureTail  = len(signatureField) + 86 + len(`"}`) // 64 bytes in base64
)

// SignRecord appends a signature field to a JSON object. It also covers the encoded stamp.
func (id *Keys) SignRecord(stamp, text []byte) []byte {
	if id.Private == nil {
		return text
	}
	text = slices.Clone(text[:len(text)-1])
	if len(text) > 1 {
		text = append(text, ',')
	}
	sum := id.Sign(domainRecord, stamp, text)
	return append(append(base64.RawStdEncoding.AppendEncode(append(text, signatureField...), sum), '"'), '}')
}

// VerifyRecord checks a signature made by SignRecord.
func (id *Keys) VerifyRecord(key string, stamp, text []byte) bool {
	body, sum := splitSignature(text)
	return sum != nil && id.Verify(key, domainRecord, sum, stamp, body)
}

// splitSignature separates the signed bytes from the signature, which is nil for an unsigned record.
func splitSignature(text []byte) (body, signature []byte) {
	at := len(text) - signatureTail
	if at < 1 || !strings.HasPrefix(string(text[at:]), signatureField) {
		return text, nil
	}
	sum, err := base64.RawStdEncoding.DecodeString(string(text[at+len(signatureField) : len(text)-2]))
	if err != nil {
		return text, nil
	}
	return text[:at], sum
}

// StripSignature undoes SignRecord.
func StripSignature(text []byte) []byte {
	body, sum := splitSignature(text)
	if sum == nil {
		return text
	}
	return append([]byte(strings.TrimSuffix(string(body), ",")), '}')
}
