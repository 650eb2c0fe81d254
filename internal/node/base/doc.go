// Package base groups small tools that know nothing of caches: wake-up signals, the hybrid logical clock, and histograms.
package base
