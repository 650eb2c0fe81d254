// Package sim is the network in memory on which the simulations run. Its code and its documentation are
// in internal/simnet, because the public package clustertest needs it too.
package sim

import "github.com/peercache/peercache/internal/simnet"

// The types of package simnet.
type (
	Config    = simnet.Config
	Cut       = simnet.Cut
	Host      = simnet.Host
	Link      = simnet.Link
	Listener  = simnet.Listener
	Network   = simnet.Network
	Process   = simnet.Process
	Stats     = simnet.Stats
	Transport = simnet.Transport
	Uplink    = simnet.Uplink
)

// The constants of package simnet.
const (
	Open          = simnet.Open
	Refuse        = simnet.Refuse
	BlackHole     = simnet.BlackHole
	DefaultBuffer = simnet.DefaultBuffer
)

// New returns a network. Close ends it.
func New(cfg Config) *Network { return simnet.New(cfg) }

// LAN returns a link like that between two machines in one room.
func LAN() Link { return simnet.LAN() }
