// Package manual is the code of docs/frameworks.md, a file for each block, and the guide's codec. Its tests run that code.
package manual
