package storefront

import (
	"math"
	"math/rand/v2"
	"slices"

	"github.com/peercache/peercache/bench/internal/load"
)

const zipfExponent = 0.9

// pageDraws makes the first page the most popular.
var pageDraws = [...]int64{0, 0, 0, 0, 0, 0, 0, 1, 2, 3}

type action int

const (
	showProduct action = iota
	showList
	changePrice
)

// request is what a visitor asks for. Its action decides which fields it has.
type request struct {
	action    action
	page      page
	id, price int64
}

// popularity has, for each category, the sum of the weights up to it.
type popularity []float64

func popularityOf(categories int) (sums popularity) {
	sum := 0.0
	for rank := range categories {
		sum += math.Pow(float64(rank+1), -zipfExponent)
		sums = append(sums, sum)
	}
	return sums
}

// draw returns the request with that number, which is the same in every process.
func (p popularity) draw(number, changeEvery int) request {
	rnd := rand.New(rand.NewPCG(load.Mix(uint64(number)), 0))
	switch {
	case number%changeEvery == 0:
		return request{action: changePrice, id: p.drawProduct(rnd), price: rnd.Int64N(priceLimit)}
	case rnd.IntN(2) == 0:
		return request{action: showList, page: page{p.drawCategory(rnd), pageDraws[rnd.IntN(len(pageDraws))]}}
	}
	return request{action: showProduct, id: p.drawProduct(rnd)}
}

func (p popularity) drawCategory(rnd *rand.Rand) int64 {
	category, _ := slices.BinarySearch(p, rnd.Float64()*p[len(p)-1])
	return int64(category)
}

func (p popularity) drawProduct(rnd *rand.Rand) int64 {
	return p.drawCategory(rnd)*perCategory + rnd.Int64N(perCategory)
}

// replicaOf returns the index of the replica that serves a request.
func replicaOf(number, replicas int) int { return int(load.Mix(uint64(number)) % uint64(replicas)) }
