// Package others tests the contexts of frameworks that the module above cannot have: an older Gin, and those that take
// long to compile. The latter need the build tag "nightly".
package others
