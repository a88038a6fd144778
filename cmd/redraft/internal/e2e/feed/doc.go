// Package feed tests the change feed on whole clusters.
package feed
