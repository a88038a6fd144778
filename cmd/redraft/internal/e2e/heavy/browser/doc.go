// Package browser tests the console in Chromium, and takes the screenshots for the manual. `make test-browser` runs the tests.
package browser
