// Package requests handles one call on a key: memory may answer it from any local copy, gate admits it, calls sends it
// and retries, and server answers it at the owner. An owner may run one of the editors. Requests that concern no key,
// errors and callbacks are here too.
package requests
