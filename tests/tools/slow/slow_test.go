package slow

import "testing"

// outcome notes what a gate does to a test, and does not end it.
type outcome struct {
	testing.TB
	skipped, failed bool
}

func (o *outcome) Skip(...any)           { o.skipped = true }
func (o *outcome) Fatalf(string, ...any) { o.failed = true }

// A gate that skips too much would leave every run green.
func TestGates(t *testing.T) {
	runsPrograms := !race && !testing.Short()
	for _, tt := range []struct {
		value                string
		test, programs, long bool // whether it runs
	}{
		{"", false, runsPrograms, false},
		{"slow", true, runsPrograms, false},
		{"long", true, runsPrograms, true},
	} {
		t.Setenv(Switch, tt.value)
		runs := func(gate func(testing.TB)) bool {
			o := &outcome{TB: t}
			gate(o)
			return !o.skipped && !o.failed
		}
		if runs(Test) != tt.test || runs(Programs) != tt.programs || runs(Long) != tt.long || IsLong() != tt.long {
			t.Errorf("with %q: Test runs %v, Programs %v, Long %v, and IsLong is %v", tt.value, runs(Test), runs(Programs), runs(Long), IsLong())
		}
		if rounds := Rounds(1, 9); (rounds == 9) != tt.test {
			t.Errorf("with %q: %d of 9 rounds run", tt.value, rounds)
		}
	}
	t.Setenv(Switch, "1")
	o := &outcome{TB: t}
	if Test(o); !o.failed {
		t.Error("an unknown value does not fail the test")
	}
}
