package cache

import "testing"

// Versions and conditional writes rely on Forgotten, so it must not fall with the floor.
func TestResetFloorKeepsForgotten(t *testing.T) {
	s, err := New(Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	s.RaiseFloors(1, Floors{Rest: 7})
	if was := s.ResetFloor(1); was != 7 || s.Floor(1) != 0 || s.Forgotten(1) != 7 {
		t.Errorf("the floor was %d and is %d, and Forgotten is %d; want 7, 0 and 7", was, s.Floor(1), s.Forgotten(1))
	}
}
