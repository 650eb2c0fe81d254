//go:build long

// Package recipes tests the manual's advice while a replica hangs, in virtual time.
package recipes

import (
	"strconv"
	"sync"
	"testing"

	"github.com/peercache/peercache/cluster"
)

func asInProduction(c *cluster.Config) { c.RequestTimeout = 0 }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// forKeys calls f for so many keys at once that each of three nodes owns some.
func forKeys(f func(key string)) {
	var calls sync.WaitGroup
	for i := range 30 {
		calls.Go(func() { f(strconv.Itoa(i)) })
	}
	calls.Wait()
}

func errorOf[V any](_ V, err error) error { return err }
