// Package manual is the code that docs/frameworks.md shows or links to, and the guide's codec. Its tests run that code.
package manual
