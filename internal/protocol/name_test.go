//go:build long

package protocol

import "fmt"

// name describes a step for people and for recorded traces.
func (r *runner) name(w *world, st step) string {
	x, y := letter(st.x), letter(st.y)
	switch st.kind {
	case deliver:
		return x + " <- " + r.packetName(st.p)
	case loseIt:
		return "lost: " + x + " <- " + r.packetName(st.p)
	case twice:
		return "first of two: " + x + " <- " + r.packetName(st.p)
	case readHere:
		return x + ": reads what it has"
	case startGet:
		return x + ": starts a read"
	case sendGet:
		return x + ": sends a read, and switches"
	case sendAhead:
		return fmt.Sprintf("%s: sends %s %d", x, r.sc.write(st.y).name, st.y)
	case sendNow:
		return fmt.Sprintf("%s: sends %s %d, and switches", x, r.sc.write(st.y).name, st.y)
	case startWrite:
		return fmt.Sprintf("%s: starts %s %d", x, r.sc.write(st.y).name, st.y)
	case sendOn:
		return fmt.Sprintf("%s: sends %d on", x, st.y)
	case sendTwice:
		return fmt.Sprintf("%s: sends %d again", x, st.y)
	case sendDelete:
		return x + ": sends its unfinished deletion"
	case leaseEnds:
		return x + ": its near copy ends"
	case lentEnds:
		return x + ": what it lent to " + y + " ends"
	case plainLeaseEnds:
		return x + ": only the extension is left of what it lent to " + y
	case needsRoom:
		return x + ": needs the room of what it lent to " + y
	case cancelsExtension:
		return x + ": cancels the extension of " + y
	case nearLapses:
		if st.y == removed {
			y = "those that it has removed"
		}
		return x + ": the lease lapses that it gave " + y
	case oldLeasesEnd:
		return x + ": the last owner's leases end"
	case switchTable:
		at := r.sc.tableOrder[st.x][w.nodes[st.x].at+1]
		return fmt.Sprintf("%s: switches to table %d (%s, owner %s%s)", x, at, letters(r.sc.tables[at].members), letter(r.sc.tables[at].owner), backupsName(r.sc.tables[at].backups))
	case leave:
		return x + ": leaves"
	case crash:
		if r.sc.members.restoresCopy {
			return x + ": saves its copy and stops, and " + letters(r.sc.members.startAfterCrash) + " restores it"
		}
		return x + ": crashes"
	case restart:
		return x + ": starts"
	case toldGone:
		return x + ": hears that " + y + "'s process is gone"
	case evictIt:
		return x + ": evicts what it has"
	case evictOther:
		return x + ": evicts another key"
	case crowdOut:
		return x + ": forgets the tombstone under its value"
	case expireIt:
		return x + ": what it has expires"
	case loadEnds:
		if w.sides[st.x].load.w == noRow {
			return x + ": its loader returns no row"
		}
		return fmt.Sprintf("%s: load %d ends", x, w.sides[st.x].load.w)
	case turnEnds:
		return x + ": ends a silent loader's turn"
	case turnDeclined:
		return x + ": hears that a read of " + y + " has given up"
	case deadline:
		return fmt.Sprintf("%s: the deadline of %d passes", x, st.y)
	case resend:
		return x + ": sends again what is unanswered"
	case cutApart:
		return "the two sides are cut apart"
	case heal:
		return "the cut is over"
	case barredEnds:
		return x + ": its answers end for whom it took out"
	case waitEnds:
		return x + ": has waited for who was taken out"
	case backupLease:
		return x + ": gets a backup lease"
	case backupLeaseEnds:
		return x + ": its backup lease ends"
	case backupFenced:
		return x + ": knows that " + y + " has lost its quorum"
	case turnsUnsure:
		return x + ": has waited long for the owner's word"
	case givesUp:
		return x + ": gives up the members that only others have"
	case copyAhead:
		return x + ": copies ahead from " + y
	}
	return "?"
}

func backupsName(set uint8) string {
	if set == 0 {
		return ""
	}
	return ", backups " + letters(set)
}

func (r *runner) packetName(p *packet) string {
	from := letter(p.from)
	switch p.kind {
	case aMessage:
		s := p.msg.Kind.String() + " " + fmt.Sprint(p.msg.Nonce) + " from " + from
		if len(p.msg.Content) == 1 {
			s += " with " + itemName(p.msg.Content)
		}
		if p.msg.Kind == Clear || p.msg.Kind == Cleared || p.msg.Kind == Forget {
			s += fmt.Sprintf(" generation %d/%d", p.msg.Generation.Count, p.msg.Generation.Raiser)
		}
		if p.msg.Scope.Tag != 0 {
			s += fmt.Sprintf(" of the tag, limit %d", p.msg.Limit)
		}
		return s
	case aGet:
		return "read by " + from
	case aWrite:
		return fmt.Sprintf("write %d by %s", p.w, from)
	case anAgain:
		return "deletion again by " + from
	case anAnswer:
		s := fmt.Sprintf("answer %x from %s: %s", uint64(p.answer.Call), from, p.answer.Status)
		if p.answer.Status == Found {
			s += " " + valueName(p.answer.Value)
		}
		if p.answer.Lease {
			s += ", lent"
		}
		return s
	case aCopy:
		return "copy for " + from
	case aCopied:
		return "copied by " + from + " " + itemName(p.items)
	case aFetch:
		return "fetch for " + from
	case aLoaded:
		if p.w == noRow {
			return "no row by " + from
		}
		return fmt.Sprintf("load %d by %s", p.w, from)
	case aFetched:
		return "fetched from " + from + " " + itemName(p.items)
	}
	return "?"
}

func itemName(items []Item) string {
	if len(items) == 0 {
		return "nothing"
	}
	if items[0].Tombstone {
		return fmt.Sprintf("tombstone v%d", items[0].Version)
	}
	return fmt.Sprintf("%s v%d", valueName(items[0].Value), items[0].Version)
}
