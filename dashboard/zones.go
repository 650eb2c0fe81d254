package dashboard

import (
	"fmt"
	"slices"
)

// zones says whether a whole zone may fail without a loss. The verdict is empty if no node has a zone.
// s.Safety must be filled in.
func (s *state) zones(here []*member) verdict {
	var zones []string
	without := ""
	for _, n := range s.Nodes {
		switch {
		case n.State == "failed" || n.State == "joining": // these hold no slots
		case n.Zone == "":
			without = n.Name
		case !slices.Contains(zones, n.Zone):
			zones = append(zones, n.Zone)
		}
	}
	exposed := 0
	for _, m := range here {
		exposed += m.Slots.InOneZone
	}
	const no = "No zone may fail now"
	switch {
	case len(zones) == 0:
		return verdict{}
	case without != "":
		return verdict{Level: "warn", Title: no, Text: without + " has no zone, or an older version. See Config.Zone."}
	case len(zones) == 1:
		return verdict{Level: "warn", Title: no, Text: "All nodes are in " + zones[0] + "."}
	case s.Safety.Level != "good":
		return verdict{Level: s.Safety.Level, Title: no, Text: "First every entry needs a backup."}
	case exposed > 0:
		return verdict{Level: "busy", Title: no, Text: fmt.Sprintf("%s of %s slots have no backup in another zone.", number(exposed), number(s.Slots))}
	}
	return verdict{Level: "good", Title: fmt.Sprintf("Any one of the %d zones may fail now", len(zones)), Text: "No entry would be lost."}
}
