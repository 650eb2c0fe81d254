package script

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	lua "github.com/yuin/gopher-lua"
)

const (
	// maxSteps limits a script's CPU work. A step is one Lua instruction, or equivalent work in a library function.
	maxSteps = 2_000_000
	// bytesPerStep is how many bytes a library function may process for the price of one step of the budget.
	bytesPerStep = 64

	// maxMemory limits the total bytes that a script allocates, including memory that it no longer uses.
	maxMemory = 64 << 20
	// gopher-lua allocates about this many bytes for each table or closure, element and field.
	objectSize, elementSize, fieldSize = 2048, 32, 160

	// maxTime limits a script's run time. It stops scripts with few but slow steps, such as comparisons of huge strings.
	maxTime = 2 * time.Second
	// The clock is read every stepsPerTick steps, and each interval counts for at most maxTick. So a pause
	// of the process cannot stop a script, and a short script is never stopped because the machine is busy.
	stepsPerTick = 64
	maxTick      = 100 * time.Millisecond
	// Once a script has allocated largeMemory bytes, the clock is read at every step, because steps on large values
	// can be slow.
	largeMemory = 4 << 20

	internalError = "the Lua interpreter failed"
)

// Block tracks the resources that the scripts of one MULTI block have used. Scripts without a key share one budget of
// steps and time, and must run one after the other. Once any script has exceeded its budget, no further script starts.
type Block struct {
	steps    int
	elapsed  time.Duration
	exceeded atomic.Bool
}

// budget tracks the steps, memory and time that one run of a script has used.
type budget struct {
	ctx           context.Context
	exceeded      bool
	steps, memory int
	stepsBefore   int // steps used by earlier scripts of the same MULTI block that share this budget
	nextTick      int // the step count at which the clock is read next
	lastTick      time.Time
	elapsed       time.Duration
	// stopped is the reason why the script must end, or "". Lua's pcall cannot catch such a stop.
	stopped string
}

func newBudget(ctx context.Context) budget {
	return budget{ctx: ctx, nextTick: stepsPerTick, lastTick: time.Now()}
}

// halt records why the script must end, unless an earlier reason is already recorded.
func (b *budget) halt(reason string) {
	b.stopped = cmp.Or(b.stopped, reason)
}

// stop ends the script at once. It panics, as gopher-lua does for its own errors, and machine.execute recovers.
func (b *budget) stop(reason string) {
	b.halt(reason)
	panic(&lua.ApiError{Type: lua.ApiErrorRun, Object: lua.LString(b.stopped)})
}

func (b *budget) exceed(limit string) {
	b.exceeded = true
	b.stop("the script exceeded its budget of " + limit)
}

// spend charges steps to the script's budget, and stops the script if the budget is exceeded.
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

// read charges the script's budget with the steps for processing size bytes.
func (b *budget) read(size int) { b.spend(1 + size/bytesPerStep) }

// allocate charges count times size bytes to the script's memory budget, and stops the script if they do not fit.
func (b *budget) allocate(count, size int) {
	if size > 0 && count > (maxMemory-b.memory)/size {
		b.exceed(fmt.Sprintf("%d bytes of memory", maxMemory))
	}
	b.memory += count * size
}

// meter is a context that charges each Lua instruction to a budget. gopher-lua has no hook for that, but it calls its
// context's Done before every instruction.
type meter struct {
	context.Context
	budget *budget
}

func (m meter) Done() <-chan struct{} {
	m.budget.spend(1)
	return nil
}

// builder builds a string, and charges it to the script's memory budget as it grows.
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
