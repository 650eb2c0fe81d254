package ratelimit

import (
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"time"
)

// Middleware limits requests by the key that the function returns, such as a user. Nil stands for [RemoteIP]. A request
// with an empty key counts for its RemoteIP too, so that anonymous visitors do not share one limit.
//
// It sends X-RateLimit-Limit, X-RateLimit-Remaining and X-RateLimit-Reset, which is the Unix time at which more calls remain.
// It answers a refused request with 429 and Retry-After. If Allow fails, Options.OnError answers.
func (l *Limiter) Middleware(key func(*http.Request) string) func(http.Handler) http.Handler {
	if key == nil {
		key = RemoteIP
	}
	onError := l.o.OnError
	if onError == nil {
		onError = l.answerUnavailable
	}
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			caller := key(r)
			if caller == "" {
				caller = RemoteIP(r)
			}
			v, err := l.ask(r.Context(), caller, demand{calls: 1})
			if err != nil {
				onError(w, r, next, err)
				return
			}
			const roundUp = time.Second - 1
			w.Header().Set("X-RateLimit-Limit", strconv.Itoa(l.o.Limit))
			w.Header().Set("X-RateLimit-Remaining", strconv.Itoa(v.remaining))
			w.Header().Set("X-RateLimit-Reset", strconv.FormatInt(v.next.Add(roundUp).Unix(), 10))
			if v.allowed {
				next.ServeHTTP(w, r)
				return
			}
			seconds := max((time.Until(v.next)+roundUp)/time.Second, 1)
			w.Header().Set("Retry-After", strconv.FormatInt(int64(seconds), 10))
			http.Error(w, "too many requests", http.StatusTooManyRequests)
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

// RemoteIP returns the [IPKey] of the address that a request comes from. Behind a proxy, that is the proxy's address, so pass
// IPKey a header that your proxy sets instead.
func RemoteIP(r *http.Request) string { return IPKey(r.RemoteAddr) }

// IPKey returns an address without its port. For IPv6 it returns the /64 network, because one client can use all of its
// addresses. Of a list, as in X-Forwarded-For, it takes the last address, because a client can forge the others.
// It returns any other text as it is.
func IPKey(address string) string {
	address = strings.TrimSpace(address[strings.LastIndexByte(address, ',')+1:])
	from, err := netip.ParseAddrPort(address)
	ip := from.Addr()
	if err != nil { // proxies leave out the port
		ip, err = netip.ParseAddr(strings.Trim(address, "[]"))
	}
	if err != nil {
		return address
	}
	if ip = ip.Unmap(); ip.Is4() {
		return ip.String()
	}
	return netip.PrefixFrom(ip, 64).Masked().String()
}
