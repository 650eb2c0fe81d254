//go:build long && race

package protocol

// shortLimit is how many states of each scenario a short search visits. The race detector
// makes it slow, and finds races early.
const shortLimit = 500

// raced tells that the race detector is on.
const raced = true
