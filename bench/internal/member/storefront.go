package member

import (
	"errors"

	"github.com/peercache/peercache/bench/internal/storefront"
)

var errNoStorefront = errors.New("no storefront is open")

func (m *member) openStorefront(c storefront.Config) (_ any, err error) {
	if m.part == nil {
		return nil, errors.New("not open")
	}
	m.storefront, err = storefront.Open(m.ctx, c, m.part.Node, m.part.Rueidis)
	return nil, err
}

func (m *member) readPages(struct{}) (any, error) {
	if m.storefront == nil {
		return nil, errNoStorefront
	}
	return nil, m.storefront.ReadAll(m.ctx)
}

func (m *member) preload(keys storefront.Contents) (any, error) {
	if m.storefront == nil {
		return nil, errNoStorefront
	}
	return nil, m.storefront.Preload(m.ctx, keys)
}

func (m *member) serve(t storefront.Traffic) (storefront.Served, error) {
	if m.storefront == nil {
		return storefront.Served{}, errNoStorefront
	}
	return m.storefront.Serve(m.ctx, t)
}
