// Package info reports the state of a node: INFO, MEMORY, ROLE, TIME, LATENCY, SLOWLOG, and the Figures for monitoring.
//
// For each reply, the Reporter first collects a view, so that the fields agree with each other. A field of INFO is a name and a function of
// that view. Start reading at Reporter.sections, which lists them all. To add a field, add a line to its section's list.
//
// As in package admin, the methods that declare commands are called on zero values, so they must not read any field of their receiver.
package info
