package cache

import "testing"

func TestNewestVersion(t *testing.T) {
	s, err := New(Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	expect := func(after string, want uint64) {
		t.Helper()
		if got := s.NewestVersion(); got != want {
			t.Errorf("after %s, the newest version is %d, want %d", after, got, want)
		}
	}
	put := func(hash uint64, e Entry) {
		t.Helper()
		if _, err := s.Put(Ref{Hash: hash, Key: "key"}, e); err != nil {
			t.Fatal(err)
		}
	}
	put(1, Entry{Version: 10})
	expect("a value", 10)
	put(2, Entry{Version: 20, Tombstone: true})
	expect("a deletion", 20)
	put(3, Entry{Version: 99, Kind: Near})
	expect("a near copy", 20)
	s.RaiseFloors(4, Floors{Rest: 30})
	expect("a floor", 30)
	s.ResetFloor(4)
	put(4, Entry{Version: 5})
	expect("an older value", 30)
}
