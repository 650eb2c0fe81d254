package gossip

import "encoding/binary"

// memberlist keeps gossiping to a member's address for half a minute after that member has failed. If a node of another
// cluster with the same keys and label takes over the address, it would adopt the members in that gossip. So a node with a
// History appends the hash of the intended recipient's ID to each packet. The hash follows the parts of a compound
// message, where memberlist ignores it.

const (
	crcHead      = 5 // bytes: msgCRC and the checksum
	addresseeLen = 8 // bytes of the hash of the recipient's ID; see hashID
	// addressedOverhead is how many bytes addressed adds at most: the head of a compound message, and the recipient's hash.
	addressedOverhead = 4 + addresseeLen
)

// addressed returns a memberlist packet with the hash of the recipient's ID appended. It drops the packet's checksum,
// which encryption makes redundant.
func addressed(packet []byte, id string) []byte {
	packet = withoutChecksum(packet)
	b := make([]byte, 0, len(packet)+addressedOverhead)
	if len(packet) == 0 || packet[0] != msgCompound {
		b = binary.BigEndian.AppendUint16(append(b, msgCompound, 1), uint16(len(packet)))
	}
	return binary.BigEndian.AppendUint64(append(b, packet...), hashID(id))
}

// forAnother reports whether a packet is addressed to a node whose ID has another hash than self. The packet must have
// passed checkPacket.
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
