package codec

import "github.com/peercache/peercache/internal/wire"

// Protocol is the version of the messages between nodes. Nodes of different major versions
// never become members of one cluster.
var Protocol = wire.Version{Major: 5, Minor: 0}
