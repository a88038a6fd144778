package search

// This file exports internals to the tests in package search_test.

var Indexes = indexesOf
