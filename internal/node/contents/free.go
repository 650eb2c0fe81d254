package contents

// Free frees the workers' lists, which may still point to entries.
func (c *Contents) Free() {
	for range cap(c.workers) {
		<-c.workers
		c.workers <- new(worker)
	}
}
