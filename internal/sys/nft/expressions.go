package nft

import (
	"encoding/binary"

	"github.com/google/nftables/expr"
)

// Clause is one match or statement of a rule.
type Clause = []expr.Any

// Native encodes a number as a register holds it.
func Native(value uint32) []byte { return binary.NativeEndian.AppendUint32(nil, value) }

// LoadMeta loads a property of the packet into register 1.
func LoadMeta(key expr.MetaKey) expr.Any { return &expr.Meta{Key: key, Register: 1} }

// LoadHeader loads a field of the transport header.
func LoadHeader(register, offset, size uint32) expr.Any {
	return &expr.Payload{DestRegister: register, Base: expr.PayloadBaseTransportHeader, Offset: offset, Len: size}
}

// Equals compares register 1 with a value.
func Equals(value ...byte) expr.Any { return &expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: value} }

// Mask keeps only some bits of register 1.
func Mask(bits []byte) expr.Any {
	return &expr.Bitwise{SourceRegister: 1, DestRegister: 1, Len: uint32(len(bits)), Mask: bits, Xor: make([]byte, len(bits))}
}

// ProtocolIs matches a transport protocol.
func ProtocolIs(protocol byte) Clause { return Clause{LoadMeta(expr.MetaKeyL4PROTO), Equals(protocol)} }

// HeaderIs matches a transport protocol and a field of its header.
func HeaderIs(protocol byte, offset uint32, value ...byte) Clause {
	return append(ProtocolIs(protocol), LoadHeader(1, offset, uint32(len(value))), Equals(value...))
}

// SetMark replaces some bits of the packet mark.
func SetMark(bits, value uint32) Clause {
	return Clause{
		LoadMeta(expr.MetaKeyMARK),
		&expr.Bitwise{SourceRegister: 1, DestRegister: 1, Len: 4, Mask: Native(^bits), Xor: Native(value)},
		&expr.Meta{Key: expr.MetaKeyMARK, SourceRegister: true, Register: 1},
	}
}

// Drop discards the packet.
func Drop() Clause { return Clause{&expr.Verdict{Kind: expr.VerdictDrop}} }
