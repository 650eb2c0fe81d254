package members

import (
	"fmt"
	"math/rand/v2"

	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/wire"
)

// If there is a secret, a node makes a key pair when it starts (wire.Credentials). Its
// incarnation is a hash of the public key. So no other process can take its place: the
// certificate of a connection shows the key, and the node signs its record.

// NewIdentity returns an incarnation, and the key that it is a hash of if there is a secret.
func NewIdentity(secret string, old []string) (protocol.Member, *wire.Credentials, error) {
	if secret == "" {
		var id protocol.Member
		for id == 0 {
			id = protocol.Member(rand.Uint64())
		}
		return id, nil, nil
	}
	c, err := wire.NewCredentials(secret, old)
	if err != nil {
		return 0, nil, fmt.Errorf("cluster: %w", err)
	}
	return roster.IDOf(c.Identity()), c, nil
}

// Believes reports whether a record is from the member that it is about. Without a secret
// everything is believed.
func (m *Members) Believes(rec *roster.Record) bool {
	return m.cfg.Peers.Credentials() == nil ||
		Query(m, func(r *roster.Roster) bool { return r.Members.Has(rec) }) || m.isOwn(rec) || rec.Signed()
}

// isOwn reports whether a record is this node's present one, which comes back in each exchange.
func (m *Members) isOwn(rec *roster.Record) bool {
	self := Query(m, (*roster.Roster).Self)
	return rec.ID == self.ID && rec.Raw == string(self.Append(nil, m.cfg.Peers.Credentials()))
}

var errNotItself = fmt.Errorf("%w: a record is not from the member that it is about", codec.ErrMalformed)
