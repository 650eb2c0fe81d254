// Package frameworks tests peercache inside the frameworks that Go services use. It is a module of its own, so
// that no application gains a dependency. Run it with make test-frameworks.
package frameworks
