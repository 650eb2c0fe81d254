package ratelimit

import (
	"net/http"
	"net/netip"
	"strconv"
	"time"
)

// Middleware limits requests by the key that the function returns, such as a user or [RemoteIP]. It answers a refused
// request with 429 and Retry-After. If Allow fails, Options.OnError answers.
func (l *Limiter) Middleware(key func(*http.Request) string) func(http.Handler) http.Handler {
	onError := l.o.OnError
	if onError == nil {
		onError = l.answerUnavailable
	}
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			result, err := l.Allow(r.Context(), key(r))
			switch {
			case err != nil:
				onError(w, r, next, err)
			case result.Allowed:
				next.ServeHTTP(w, r)
			default:
				seconds := (result.RetryAfter + time.Second - 1) / time.Second
				w.Header().Set("Retry-After", strconv.FormatInt(int64(seconds), 10))
				http.Error(w, "too many requests", http.StatusTooManyRequests)
			}
		})
	}
}

// answerUnavailable is the default of Options.OnError.
func (l *Limiter) answerUnavailable(w http.ResponseWriter, r *http.Request, _ http.Handler, err error) {
	http.Error(w, "try again later", http.StatusServiceUnavailable)
	if r.Context().Err() == nil {
		l.log.Error("ratelimit: a request could not be counted, and gets 503", "limiter", l.name, "err", err)
	}
}

// RemoteIP returns the address that a request comes from, without the port. For IPv6 it returns the /64 network,
// because one client can use all of its addresses. Behind a proxy, that is the proxy's address, so take the key from a
// header that your proxy sets instead.
func RemoteIP(r *http.Request) string {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	ip := from.Addr()
	if err != nil { // middleware for proxies leaves out the port
		ip, err = netip.ParseAddr(r.RemoteAddr)
	}
	if err != nil {
		return r.RemoteAddr
	}
	if ip = ip.Unmap(); ip.Is4() {
		return ip.String()
	}
	return netip.PrefixFrom(ip, 64).Masked().String()
}
