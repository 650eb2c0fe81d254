//go:build long

package protocol

import "testing"

func TestWhichCopiesAreExtra(t *testing.T) {
	const self, owner, other Member = 1, 2, 3
	for name, c := range map[string]struct {
		backups []Member
		raiser  Member // of this node's copy
		expects bool
		want    bool
	}{
		"the extra backup":             {[]Member{other, self}, owner, false, true},
		"before its first sync":        {[]Member{other, self}, 0, false, true},
		"the copy of the last owner":   {[]Member{other, self}, other, false, false},
		"the backup beside it":         {[]Member{self, other}, owner, false, false},
		"the only backup":              {[]Member{self}, owner, true, false},
		"copied ahead":                 {[]Member{other}, 0, true, true},
		"copied ahead as a plain one":  {[]Member{other}, 0, false, false},
		"a copy that is not yet freed": {[]Member{other}, other, true, false},
	} {
		var s Slot
		s.Init(&Shared{Self: self}, 0)
		s.table, s.owner, s.backups = &Table{ExtraAt: 2}, owner, c.backups
		if c.raiser != 0 {
			s.history.term = Term{1, c.raiser}
		}
		s.ExpectExtra(c.expects)
		if s.IsExtra() != c.want {
			t.Errorf("%s: IsExtra is %v", name, !c.want)
		}
	}
}

func TestWhichCopiesStayExtra(t *testing.T) {
	const self, raiser, other Member = 1, 2, 3
	all := []Member{self, raiser, other}
	for name, c := range map[string]struct {
		members, holders []Member
		want             bool
	}{
		"the new members have turned old": {all, []Member{raiser, other}, true},
		"the slot moves":                  {all, []Member{other, raiser, self}, true},
		"this node is the backup now":     {all, []Member{raiser, self}, false},
		"this node is the owner now":      {all, []Member{self, raiser}, false},
		"its owner is gone":               {[]Member{self, other}, []Member{other}, false},
	} {
		var s Slot
		s.Init(&Shared{Self: self}, 0)
		s.table, s.owner, s.backups = &Table{ExtraAt: 2, Members: c.members}, c.holders[0], c.holders[1:]
		s.history.term = Term{1, raiser}
		if s.StaysExtra() != c.want {
			t.Errorf("%s: StaysExtra is %v", name, !c.want)
		}
	}
}
