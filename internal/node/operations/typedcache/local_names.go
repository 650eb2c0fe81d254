package typedcache

import (
	"fmt"
	"reflect"

	"github.com/peercache/peercache/internal/node/requests/gate"
	"github.com/peercache/peercache/internal/node/state/registry"
)

// localValues is the placeholder type that Caches.types records for a local cache, so that no shared
// cache can take its name.
type localValues struct{}

// ReserveLocalName gives a name to a local cache, unless a shared cache of this node has it.
func (all *Caches) ReserveLocalName(name string) (*registry.Namespace, error) {
	if err := gate.CheckName(len(name)); err != nil {
		return nil, err
	}
	ns := all.cfg.Caches.GetOrUnlisted(name)
	if opened := ns.Opened.Load(); opened != nil && !opened.Local || name == registry.MarksCache {
		return nil, errNameOfBothKinds(name)
	}
	own := reflect.TypeFor[localValues]()
	if other, open := all.types.LoadOrStore(name, own); open && other != own {
		return nil, errNameOfBothKinds(name)
	}
	if ns.Number != registry.Unlisted {
		all.cfg.Log.Warn("cluster: a local cache has the name of a shared cache of other replicas, whose changes do not reach it: rename it", "cache", name)
	}
	ns.Opened.Store(&registry.Opened{Codec: registry.LocalCodec, Local: true})
	ns.Counts.HasLoader.Store(true)
	return ns, nil
}

func errNameOfBothKinds(name string) error {
	return fmt.Errorf("cluster: a local and a shared cache cannot both have the name %q", name)
}
