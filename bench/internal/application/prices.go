package application

import (
	"errors"
	"time"

	"github.com/peercache/peercache/bench/internal/load"
)

const (
	// sampleStep says that every sixth key of a full cache is read. A cache with room has as many keys in all.
	sampleStep = 6
	pricedFor  = 200 * time.Millisecond
)

// Prices are the CPU times of single calls, with the garbage collections that they cause.
type Prices struct {
	// Read is a hit among so many keys that none is hot. Write is a Set of any key.
	Read  time.Duration `json:"read"`
	Write time.Duration `json:"write"`
}

func (p *process) price(struct{}) (prices Prices, err error) {
	present, err := p.sample()
	if err != nil {
		return prices, err
	}
	prices.Read, err = timeCalls(func() error {
		found, err := p.store.get(Key(present[p.random.IntN(len(present))]))
		if err == nil && !found {
			return errors.New("application: an entry is gone although nothing was written")
		}
		return err
	})
	if err != nil {
		return prices, err
	}
	prices.Write, err = timeCalls(func() error { return p.store.set(Key(p.random.IntN(p.keys)), p.Values.Size) })
	return prices, err
}

// sample returns numbers of keys that the cache has. It reads each twice, so that a cache with room keeps it decoded.
func (p *process) sample() (present []int, _ error) {
	step := sampleStep
	if p.HasRoom {
		step = 1
	}
	for number := 0; number < p.keys; number += step {
		key := Key(number)
		_, errFirst := p.store.get(key)
		found, err := p.store.get(key)
		if err := errors.Join(errFirst, err); err != nil {
			return nil, err
		}
		if found {
			present = append(present, number)
		}
	}
	if len(present) == 0 {
		return nil, errors.New("application: the cache is empty")
	}
	return present, nil
}

// timeCalls returns the CPU time of a call. A collection is too rare for so short a time, so its share is computed.
func timeCalls(call func() error) (time.Duration, error) {
	const batch = 256
	collection := load.Collect()
	began, cpu, before := time.Now(), load.CPU(), load.GarbageSoFar()
	count := 0
	for ; time.Since(began) < pricedFor; count += batch {
		for range batch {
			if err := call(); err != nil {
				return 0, err
			}
		}
	}
	took, after := load.CPU()-cpu, load.GarbageSoFar()
	took += collection.Unpaid(load.Garbage{Bytes: after.Bytes - before.Bytes, Collections: after.Collections - before.Collections})
	return took / time.Duration(count), nil
}
