// Package zones tests clusters whose nodes are in availability zones: placement, repair, status, and preferred leaders.
package zones
