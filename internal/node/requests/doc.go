// Package requests groups the packages that handle one call on a key. Package memory may answer it from a local copy, gate
// admits it, calls sends and retries it, and server answers it at the owner, where editors may compute the new value.
// Requests that concern no key, the shared errors, and the running of the application's callbacks are here too.
package requests
