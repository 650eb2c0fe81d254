package dashboard

import (
	"fmt"

	"github.com/peercache/peercache/internal/words"
)

// zones says whether a whole zone may fail without a loss. The verdict is empty if no node has a zone.
// s.Safety must be filled in.
func (s *state) zones(here []*member) verdict {
	sizes, without := make(map[string]int), ""
	nodes, largest := 0, ""
	for _, n := range s.Nodes {
		if n.State == "failed" || n.State == "joining" { // these hold no slots
			continue
		}
		if n.Zone == "" {
			without = n.Name
			continue
		}
		nodes++
		if sizes[n.Zone]++; sizes[n.Zone] > sizes[largest] {
			largest = n.Zone
		}
	}
	exposed, fence := 0, 0
	for _, m := range here {
		exposed, fence = exposed+m.Slots.InOneZone, max(fence, m.Fence)
	}
	const no = "No zone may fail now"
	switch {
	case len(sizes) == 0:
		return verdict{}
	case without != "":
		return verdict{Level: "warn", Title: no, Text: without + " has no zone, or an older version. See Config.Zone."}
	case len(sizes) == 1:
		return verdict{Level: "warn", Title: no, Text: "All nodes are in zone " + largest + "."}
	case nodes-sizes[largest] < fence:
		return verdict{Level: "warn", Title: "Zone " + largest + " may not fail", Text: fmt.Sprintf("The other nodes are fewer than Config.Fence, %d, and would serve nothing.", fence)}
	case s.Safety.Text == unknownBackups:
		return verdict{Level: s.Safety.Level, Title: "Nobody knows whether a zone may fail", Text: s.Safety.Title + "."}
	case s.Safety.Level != "good":
		return verdict{Level: s.Safety.Level, Title: no, Text: "First every entry needs a backup."}
	case exposed > 0:
		return verdict{Level: "busy", Title: no, Text: words.Share(float64(exposed)/float64(s.Slots)) + " of the entries have no backup in another zone."}
	}
	return verdict{Level: "good", Title: fmt.Sprintf("Any one of the %d zones may fail now", len(sizes)), Text: "No entry would be lost."}
}
