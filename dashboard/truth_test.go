package dashboard

import (
	"strings"
)

// textOf returns the part of the text for a terminal that matches a section of the page.
func (s *state) textOf(section string) string {
	var text strings.Builder
	sections := map[string][]verdict{
		"#headline": append([]verdict{s.Headline}, s.Troubles...), "#benefit": {s.Benefit}, "#capacity": {s.Capacity}, "#safety": {s.Safety},
		"#zones": {s.Zones}, "title": {s.Headline},
	}
	for _, v := range sections[section] {
		v.print(&text)
	}
	switch section {
	case "#table":
		align(&text, cacheRows(s.Table), 1)
		align(&text, benefitRows(s.Table), 1)
	case "#jobs", "#local":
		return s.String()
	}
	return text.String()
}
