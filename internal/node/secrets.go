package node

import (
	"errors"
	"fmt"

	"github.com/peercache/peercache/internal/wire"
)

// dataDirKeys is the label with which the data directory's keys are derived from the secrets. Saved files depend on it.
const dataDirKeys = "peercache data folder"

// GossipKeys derives the keys of gossip from the secrets. It returns an error if one of them can
// be guessed.
func GossipKeys(secret string, old []string) ([][]byte, error) {
	return deriveKeys("peercache gossip", secret, old)
}

func deriveKeys(label, secret string, old []string) ([][]byte, error) {
	var keys [][]byte
	for i, s := range append([]string{secret}, old...) {
		key, err := wire.DeriveKey(s, label)
		if err != nil {
			field := "Secret"
			if i > 0 {
				field = fmt.Sprintf("OldSecrets[%d]", i-1)
			}
			return nil, fmt.Errorf("cluster: %s %w", field, err)
		}
		keys = append(keys, key)
	}
	return keys, nil
}

// SetSecrets is documented at cluster.Node.SetSecrets.
func (n *Node) SetSecrets(secret string, old ...string) error {
	if n.Peers.Credentials() == nil {
		return errors.New("cluster: a node that was started without a Secret cannot be given one")
	}
	keys, err := GossipKeys(secret, old)
	if err != nil {
		return err
	}
	n.setting.Lock()
	defer n.setting.Unlock()
	if err := n.Peers.Credentials().Change(secret, old); err != nil {
		return fmt.Errorf("cluster: %w", err)
	}
	if n.dataDir != nil {
		derived, _ := deriveKeys(dataDirKeys, secret, old) // cannot fail, because GossipKeys has checked the same secrets
		n.dataDir.SetSecrets(derived)
	}
	if n.Config.Client {
		n.Follower.SetKeys(keys)
		return nil
	}
	return n.Gossip.SetKeys(keys)
}
