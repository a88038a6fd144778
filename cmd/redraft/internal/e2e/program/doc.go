// Package program tests the redraft binary as a process: its configuration, signals, limits, full disks and TLS, and the subcommands dev
// and ping.
package program
