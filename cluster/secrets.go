package cluster

import (
	"errors"
	"fmt"

	"github.com/peercache/peercache/internal/wire"
)

// folderKeys is the label of the keys of the data folder.
const folderKeys = "peercache data folder"

// gossipKeys derives the keys of gossip from the secrets. It returns an error if one of them can
// be guessed.
func gossipKeys(secret string, old []string) ([][]byte, error) {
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

// SetSecrets replaces Config.Secret and Config.OldSecrets while the node runs. Two nodes can
// talk if they have one secret in common. So change the secret in two rounds: first give each
// node the new secret, with the old one in old. When all nodes have that, give each the new
// secret alone. The node then closes its connections to peers that know only the old one.
func (n *Node) SetSecrets(secret string, old ...string) error {
	if n.peers.Credentials() == nil {
		return errors.New("cluster: a node that was started without a Secret cannot be given one")
	}
	keys, err := gossipKeys(secret, old)
	if err != nil {
		return err
	}
	n.setting.Lock()
	defer n.setting.Unlock()
	if err := n.peers.Credentials().Change(secret, old); err != nil {
		return fmt.Errorf("cluster: %w", err)
	}
	if n.folder != nil {
		derived, _ := deriveKeys(folderKeys, secret, old) // gossipKeys has checked them
		n.folder.SetSecrets(derived)
	}
	return n.members.SetGossipKeys(keys)
}
