package bgp

import (
	"bytes"
	"errors"
	"testing"

	"rhid/announce/bgp/internal/codec"
)

// FuzzReadMessage reads a stream of messages and parses each according to its type.
func FuzzReadMessage(f *testing.F) {
	f.Add(codec.Pack(codec.MsgKeepalive, nil))
	f.Add(append(codec.Pack(codec.MsgRefresh, []byte{0, 1, 0, 1}), codec.Pack(codec.MsgNotification, []byte{6, 2, 3, 'b', 'y', 'e'})...))
	for _, raw := range hostile() {
		f.Add(raw)
	}
	f.Fuzz(func(t *testing.T, stream []byte) {
		in := bytes.NewReader(stream)
		buf := make([]byte, codec.MaxMessage)
		for {
			m, err := codec.ReadMessage(in, buf)
			var note *codec.Notification
			if err != nil {
				if errors.As(err, &note) && note.Code != 1 {
					t.Errorf("a header is refused with code %d", note.Code)
				}
				return
			}
			switch body := m.Raw[codec.HeaderLen:]; m.Type {
			case codec.MsgOpen:
				_, _ = codec.ParseOpen(body)
			case codec.MsgNotification:
				_ = codec.ParseNotification(body)
			}
		}
	})
}
