// Package membership tests how nodes create a cluster, join it, leave it, and return after they have lost their data.
package membership
