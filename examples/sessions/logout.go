package main

import (
	"crypto/sha256"
	"encoding/base64"
	"net/http"

	"github.com/alexedwards/scs/v2"

	"github.com/peercache/peercache/scsstore"
)

// deleteCookieToken deletes the request's session even after a miss. Only a cluster with too few backups needs it,
// so this service does not call it. See "A logout during a partition" in docs/guarantees.md.
func deleteCookieToken(r *http.Request, manager *scs.SessionManager, store *scsstore.Store) error {
	cookie, err := r.Cookie(manager.Cookie.Name)
	if err != nil {
		return nil // there is no cookie
	}
	token := cookie.Value
	if manager.HashTokenInStore {
		hash := sha256.Sum256([]byte(token))
		token = base64.RawURLEncoding.EncodeToString(hash[:])
	}
	return store.DeleteCtx(r.Context(), token)
}
