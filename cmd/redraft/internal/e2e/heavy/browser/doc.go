// Package browser tests the console in Chromium, and takes the pictures of the manual. `make test-browser` runs the tests.
package browser
