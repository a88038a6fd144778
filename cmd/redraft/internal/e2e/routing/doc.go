// Package routing tests the path of a command from a client to its group and back.
//
// Its main table has three dimensions: the kind of request, the place at which the request arrives, and the fault that it runs into. The
// other tests send pipelines that mix reads, writes, transactions and scripts to each place.
package routing
