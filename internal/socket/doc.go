// Package socket reads and writes sockets with cheaper system calls than package net makes, and can
// write without waiting.
package socket
