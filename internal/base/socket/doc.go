// Package socket writes to sockets without waiting. For the programs, it also reads and writes with
// cheaper system calls than package net makes: see UseRawCalls.
package socket
