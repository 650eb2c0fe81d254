package script

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	lua "github.com/yuin/gopher-lua"
)

const (
	// maxSteps counts instructions, and the work of library functions.
	maxSteps = 2_000_000
	// bytesPerStep is how many bytes a function may read for one step.
	bytesPerStep = 64

	// maxMemory counts what a script allocates, also what it no longer uses.
	maxMemory = 64 << 20
	// gopher-lua allocates about this many bytes for each table or closure, element and field.
	objectSize, elementSize, fieldSize = 2048, 32, 160

	// maxTime is for scripts whose single steps are slow, such as comparisons of huge strings.
	maxTime = 2 * time.Second
	// The clock is read every stepsPerTick steps, and a tick counts as maxTick at most. So a pause
	// of the process cannot stop a script, and no load can stop a short one.
	stepsPerTick = 64
	maxTick      = 100 * time.Millisecond
	// Only steps on large values are slow. After this much memory, the clock is read at every step.
	largeMemory = 4 << 20

	internalError = "the Lua interpreter failed"
)

// Block is what the scripts of one MULTI block have used. Those without a key share one budget of steps and
// time, and must run one after the other. Once any script has exceeded its budget, no other starts.
type Block struct {
	steps    int
	elapsed  time.Duration
	exceeded atomic.Bool
}

// budget is what one run has used.
type budget struct {
	ctx           context.Context
	exceeded      bool
	steps, memory int
	stepsBefore   int // of the earlier scripts that share the budget
	nextTick      int // in steps
	lastTick      time.Time
	elapsed       time.Duration
	// stopped says why the script must end. pcall does not catch that.
	stopped string
}

func newBudget(ctx context.Context) budget {
	return budget{ctx: ctx, nextTick: stepsPerTick, lastTick: time.Now()}
}

// halt notes why the script must end. The first reason stays.
func (b *budget) halt(reason string) {
	if b.stopped == "" {
		b.stopped = reason
	}
}

// stop ends the script at once. Like gopher-lua's own errors it is a panic, which execute recovers.
func (b *budget) stop(reason string) {
	b.halt(reason)
	panic(&lua.ApiError{Type: lua.ApiErrorRun, Object: lua.LString(b.stopped)})
}

func (b *budget) exceed(limit string) {
	b.exceeded = true
	b.stop("the script exceeded its budget of " + limit)
}

// spend pays for steps, or stops the script.
func (b *budget) spend(steps int) {
	if b.steps += steps; b.steps >= b.nextTick {
		b.tick(time.Now())
	}
}

func (b *budget) tick(now time.Time) {
	b.elapsed += min(now.Sub(b.lastTick), maxTick)
	b.nextTick, b.lastTick = b.steps+stepsPerTick, now
	if b.memory > largeMemory {
		b.nextTick = b.steps + 1
	}
	switch {
	case b.stepsBefore+b.steps > maxSteps:
		b.exceed(fmt.Sprintf("%d steps", maxSteps))
	case b.elapsed > maxTime:
		b.exceed(maxTime.String())
	case b.ctx.Err() != nil:
		b.stop("the script was stopped: " + b.ctx.Err().Error())
	}
}

// read pays for work on size bytes.
func (b *budget) read(size int) { b.spend(1 + size/bytesPerStep) }

// allocate pays for count pieces of size bytes, or stops the script.
func (b *budget) allocate(count, size int) {
	if size > 0 && count > (maxMemory-b.memory)/size {
		b.exceed(fmt.Sprintf("%d bytes of memory", maxMemory))
	}
	b.memory += count * size
}

// meter counts instructions. gopher-lua has no hook for that, but calls its context's Done before each.
type meter struct {
	context.Context
	budget *budget
}

func (m meter) Done() <-chan struct{} {
	m.budget.spend(1)
	return nil
}

// builder makes a string, and pays for it as it grows.
type builder struct {
	budget *budget
	bytes  []byte
}

func (b *builder) add(s string) {
	b.budget.allocate(2, len(s))
	b.bytes = append(b.bytes, s...)
}

func (b *builder) value() lua.LString { return lua.LString(b.bytes) }

func (b *budget) copyString(s []byte) lua.LString {
	b.allocate(1, elementSize+len(s))
	return lua.LString(s)
}
