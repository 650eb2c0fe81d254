package bench

import (
	"testing"

	"github.com/peercache/peercache/bench/internal/storefront"
)

func TestASettledCacheAgreesWithASteadyModel(t *testing.T) {
	for _, c := range []struct {
		name     string
		measured float64
		lastHour int
		settled  bool
	}{
		{"as the model", 0.41, 400, true},
		{"colder than the model", 0.5, 400, false},
		{"warmer than the model", 0.3, 400, false},
		{"a model that still changes", 0.4, 450, false},
	} {
		shop := settledShop{
			perRound: 100, rounds: []storefront.Queries{{Local: 40}},
			perHour: 1000, lastHour: storefront.Queries{Local: c.lastHour}, nextHour: storefront.Queries{Local: 400},
		}
		row := recorded("database12", storefront.Local, longTail.name, perRequestFigure, c.measured)
		if err := shop.check(&row); (err == nil) != c.settled {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}
