package redisfront

// turn is a lock whose holder may wait for a call with a deadline. Unlike a mutex, it lets the time of a
// simulation pass meanwhile.
type turn chan struct{}

func newTurn() turn { return make(turn, 1) }

func (t turn) Lock()   { t <- struct{}{} }
func (t turn) Unlock() { <-t }
