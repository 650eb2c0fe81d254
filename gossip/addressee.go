package gossip

import "encoding/binary"

// memberlist sends news to a member's address until half a minute after its failure. A node of another
// cluster with the same keys and label would take the members in that news for its own. So a node with
// a History names the addressee of each packet. The name follows the parts of a compound message,
// where memberlist does not look.

const (
	crcHead      = 5 // bytes: msgCRC and the checksum
	addresseeLen = 8 // see hashID
	// addressedOverhead includes the head of a compound message with one part.
	addressedOverhead = 4 + addresseeLen
)

// addressed returns a packet of memberlist that names its addressee. It drops the checksum, which
// adds nothing to the encryption.
func addressed(packet []byte, id string) []byte {
	packet = withoutChecksum(packet)
	b := make([]byte, 0, len(packet)+addressedOverhead)
	if len(packet) == 0 || packet[0] != msgCompound {
		b = binary.BigEndian.AppendUint16(append(b, msgCompound, 1), uint16(len(packet)))
	}
	return binary.BigEndian.AppendUint64(append(b, packet...), hashID(id))
}

// forAnother reports whether a packet names an addressee with another hash. checkPacket has accepted it.
func forAnother(packet []byte, self uint64) bool {
	if len(packet) < 2 || packet[0] != msgCompound {
		return false
	}
	parts := int(packet[1])
	end := 2 + 2*parts
	for i := range parts {
		end += int(binary.BigEndian.Uint16(packet[2+2*i:]))
	}
	return len(packet) >= end+addresseeLen && binary.BigEndian.Uint64(packet[end:]) != self
}
