// Package monitoring tests the probes, the metrics, the console and `redraft top`.
package monitoring
