// Package clients tests what applications see: transcripts, Pub/Sub, tracking, Sentinel, and client libraries.
package clients
