//go:build long

package members

import "testing"

func TestMemberThatIsDroppedTwiceIsOneLoss(t *testing.T) {
	var l losses
	for range 2 {
		if names := l.add("c", &View{Backups: 1}, 1); names != nil {
			t.Errorf("entries are said to be lost with %v", names)
		}
	}
	if names := l.add("b", &View{Backups: 1}, 1); len(names) != 2 {
		t.Errorf("after two members are lost with one backup, the lost members are %v", names)
	}
}

// The loss of the last older member raises the count of backups, but the entries still have the old number.
func TestLossesCountAgainstTheBackupsThatWereMade(t *testing.T) {
	var l losses
	if l.add("old", &View{Backups: 2}, 4) != nil || l.add("a", &View{Backups: 4}, 4) != nil {
		t.Error("two losses are too many for two backups")
	}
	if names := l.add("b", &View{Backups: 4}, 4); len(names) != 3 {
		t.Errorf("after three losses with two backups, the lost members are %v", names)
	}
}
