//go:build long && !race

package protocol

// shortLimit is how many states of each scenario a short search visits.
const shortLimit = 1_500

// raced tells that the race detector is off.
const raced = false
