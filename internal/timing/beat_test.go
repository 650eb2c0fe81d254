package timing

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const testBeat = Default / 10

// testClock is a wall clock that can be set, and that counts how often it is read.
type testClock struct{ ahead, reads atomic.Int64 }

func (c *testClock) now() time.Time {
	c.reads.Add(1)
	return time.Now().Add(time.Duration(c.ahead.Load()))
}

func (c *testClock) sinceBeat() time.Duration { return time.Duration(c.now().UnixNano()) % testBeat }

func TestTickersTickOnTheBeatsOfTheWallClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var clock testClock
		for _, period := range []time.Duration{testBeat, 2 * testBeat, time.Second, 5 * time.Second} {
			clock.ahead.Add(int64(71 * time.Millisecond))
			beat := NewBeat(testBeat, clock.now)
			time.Sleep(37 * time.Millisecond)
			ticker, began := beat.NewTicker(period), time.Now()
			last := <-ticker.C
			if first := time.Since(began); first > period || first <= period-testBeat {
				t.Errorf("the first tick of %v came after %v", period, first)
			}
			for range 3 {
				<-ticker.C
				if time.Since(last) != period || clock.sinceBeat() != 0 {
					t.Errorf("a tick of %v came after %v, and %v after a beat", period, time.Since(last), clock.sinceBeat())
				}
				last = time.Now()
			}
			ticker.Stop()
		}
	})
}

func TestAPeriodNeedNotBeAMultipleOfTheBeat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ticker := NewBeat(170*time.Millisecond, time.Now).NewTicker(time.Second)
		defer ticker.Stop()
		first := <-ticker.C
		for range 10 {
			<-ticker.C
		}
		if took := time.Since(first); took != 10*time.Second {
			t.Errorf("ten ticks of a second took %v", took)
		}
	})
}

func TestBeatsDriftAfterAStepOfTheWallClock(t *testing.T) {
	for _, step := range []time.Duration{time.Hour + testBeat/2, -time.Hour - testBeat/3, -5 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			var clock testClock
			beat := NewBeat(testBeat, clock.now)
			ticker, other := beat.NewTicker(testBeat), beat.NewTicker(310*time.Millisecond)
			defer ticker.Stop()
			defer other.Stop()
			last := <-ticker.C
			clock.ahead.Store(int64(step))
			for range 12 {
				<-ticker.C
				if gap := time.Since(last); (gap - testBeat).Abs() > testBeat/10 {
					t.Errorf("after a step of %v, two beats were %v apart", step, gap)
				}
				last = time.Now()
			}
			if off := clock.sinceBeat(); off != 0 {
				t.Errorf("after a step of %v, the beats stay %v behind the clock's", step, off)
			}
		})
	}
}

func TestARacingClockDoesNotShortenTheSilenceBelowTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		racing := func() time.Time { return time.Now().Add(time.Since(began) / 8) }
		ticker := NewBeat(testBeat, racing).NewTicker(testBeat)
		defer ticker.Stop()
		<-ticker.C
		times, from := Of(Default), <-ticker.C
		for range times.Silence / testBeat {
			<-ticker.C
		}
		if took := time.Since(from); took <= times.Unfenced || took >= times.Silence {
			t.Errorf("the beats of a silence took %v, want between %v and %v", took, times.Unfenced, times.Silence)
		}
	})
}

func TestAnUnreadTickerDelaysNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		beat := NewBeat(testBeat, time.Now)
		unread, read := beat.NewTicker(testBeat), beat.NewTicker(testBeat)
		defer unread.Stop()
		defer read.Stop()
		first := <-read.C
		for range 8 {
			<-read.C
		}
		if took := time.Since(first); took != 8*testBeat {
			t.Errorf("eight beats took %v", took)
		}
		if due := <-unread.C; !due.Equal(first) || len(unread.C) > 0 {
			t.Errorf("the unread ticker has a tick from %v after the first, and %d more", due.Sub(first), len(unread.C))
		}
	})
}

func TestABeatWakesOnlyForItsTickers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var clock testClock
		beat := NewBeat(testBeat, clock.now)
		wakesIn := func(d time.Duration) int64 {
			clock.reads.Store(0)
			time.Sleep(d)
			synctest.Wait()
			return clock.reads.Load()
		}
		first, second := beat.NewTicker(time.Second), beat.NewTicker(2*time.Second)
		if wakes := wakesIn(10 * time.Second); wakes != 10 {
			t.Errorf("%d wakes in 10 s, want 10", wakes)
		}
		first.Stop()
		second.Stop()
		if beat.timer.Stop() {
			t.Error("the timer is set without a ticker")
		}
	})
}
