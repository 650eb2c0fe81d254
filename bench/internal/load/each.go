package load

import "sync"

// Each calls f for every index, 64 at a time, and returns one of the errors.
func Each(n int, f func(i int) error) error {
	const atATime = 64
	var (
		wg    sync.WaitGroup
		mu    sync.Mutex // guards first
		first error
	)
	for w := range atATime {
		wg.Add(1)
		go func() { // ends with its share, or with its first error
			defer wg.Done()
			for i := w; i < n; i += atATime {
				if err := f(i); err != nil {
					mu.Lock()
					defer mu.Unlock()
					if first == nil {
						first = err
					}
					return
				}
			}
		}()
	}
	wg.Wait()
	return first
}
