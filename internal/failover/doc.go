// Package failover holds all failover state of one node, and wires together the stages that change it.
//
// The Engine is a deterministic state machine: Step takes the time and what has happened, and returns what
// must be done. It starts no goroutine, reads no clock and does no I/O. An event marks the services that it
// affects, and each of those passes once through these stages:
//
//	health, export, evidence   what checks, read-back, probes and routers show
//	fitness                    how fit this node is
//	services.Decide            who should announce
//	handover.Next              what happens to this node's route
//
// drill, shift, retention, dns, override and alarms each add at most one hook before the election and one
// after it. No stage can reach the Engine: they read package view, and ask package timing for the time.
// Start reading at engine.go, then election.go. "Script" names a file in internal/test/sim/testdata.
package failover
