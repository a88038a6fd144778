// Package timing tests the times that commands see: in rate limiters, delayed queues, leases and time series, at every kind of node.
package timing
