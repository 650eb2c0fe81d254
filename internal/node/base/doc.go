// Package base has small tools that know nothing of caches: wake-ups, the clock of versions, and histograms.
package base
