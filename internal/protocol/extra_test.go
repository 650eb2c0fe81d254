package protocol

import (
	"slices"
	"testing"
)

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
		s := NewSlot(&Shared{Self: self}, 0)
		s.table, s.owner, s.backups = &Table{ExtraAt: 2}, owner, c.backups
		s.backup = slices.Contains(c.backups, self)
		if c.raiser != 0 {
			s.term = Term{1, c.raiser}
		}
		s.ExpectExtra(c.expects)
		if s.IsExtra() != c.want {
			t.Errorf("%s: IsExtra is %v", name, !c.want)
		}
	}
}
