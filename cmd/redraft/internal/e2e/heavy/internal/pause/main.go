// Pause is the first process of every pod in the test cluster. It keeps the pod's namespaces alive until it is told to exit.
package main

import (
	"os"
	"os/signal"
	"syscall"
)

func main() {
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM, syscall.SIGINT)
	<-stop
}
