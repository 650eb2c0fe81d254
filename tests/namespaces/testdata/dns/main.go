// Command dns is a DNS server on loopback that knows no name. It answers SERVFAIL for the names under the domain that
// is its argument, and prints a line once it listens.
package main

import (
	"fmt"
	"log"
	"os"

	"github.com/miekg/dns"
)

func main() {
	answer := func(w dns.ResponseWriter, question *dns.Msg) {
		code := dns.RcodeNameError
		if dns.IsSubDomain(os.Args[1], question.Question[0].Name) {
			code = dns.RcodeServerFailure
		}
		if err := w.WriteMsg(new(dns.Msg).SetRcode(question, code)); err != nil {
			log.Print(err)
		}
	}
	server := dns.Server{Addr: "127.0.0.1:53", Net: "udp", Handler: dns.HandlerFunc(answer)}
	server.NotifyStartedFunc = func() { fmt.Println("listening") }
	log.Fatal(server.ListenAndServe())
}
