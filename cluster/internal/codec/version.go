package codec

import "github.com/peercache/peercache/internal/wire"

// Protocol is the version of the messages between nodes. Nodes of different major versions
// never become members of one cluster.
//
// 5.1 adds KindTags, KindKeys, a flag to answers and to items, and fields at the end of some messages. A node
// of 5.0 skips the flags and the fields, and gets the tags in an EntryClears. It gets no write
// with a stamp.
//
// docs/protocol.md lists what 5.2 adds. A node uses it only with members that speak it.
var Protocol = wire.Version{Major: 5, Minor: 2}
