// Package frameworks has code to copy for web frameworks and other libraries. docs/frameworks.md explains it.
//
// It is a module of its own, so that no application gains a dependency. Run its tests with make test-frameworks.
package frameworks
