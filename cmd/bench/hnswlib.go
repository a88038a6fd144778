package main

import (
	_ "embed"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

//go:embed hnswlib/driver.cpp
var driverSource string

var errNoHnswlib = errors.New("hnswlib is left out: it needs Debian's packages g++ and libhnswlib-dev")

// hnswlib is a process that holds a vector index. hnswlib/driver.cpp describes the protocol.
type hnswlib struct {
	process *exec.Cmd
	in      io.WriteCloser
	out     io.Reader
}

// startHnswlib compiles the driver for this CPU, and starts it.
func startHnswlib(o *options) (h *hnswlib, err error) {
	program := filepath.Join(o.dir, "hnswlib")
	compiler := exec.Command("g++", "-O3", "-march=native", "-DNDEBUG", "-pthread", "-o", program, "-x", "c++", "-")
	compiler.Stdin = strings.NewReader(driverSource)
	compiler.Stderr = os.Stderr
	if err := compiler.Run(); err != nil {
		return nil, fmt.Errorf("%w (%w)", errNoHnswlib, err)
	}
	var args []string
	for _, n := range []int{o.dim, o.keys, queryCount, neighbors, hnswM, hnswEFConstruction} {
		args = append(args, strconv.Itoa(n))
	}
	h = &hnswlib{process: exec.Command(program, args...)}
	h.process.Stderr = os.Stderr
	h.in, err = h.process.StdinPipe()
	if err != nil {
		return nil, err
	}
	h.out, err = h.process.StdoutPipe()
	if err != nil {
		return nil, err
	}
	return h, h.process.Start()
}

// send sends vectors or queries. It returns when the process has consumed all except those that fit into the pipe.
func (h *hnswlib) send(blobs []string) error {
	for _, blob := range blobs {
		if _, err := io.WriteString(h.in, blob); err != nil {
			return err
		}
	}
	return nil
}

func (h *hnswlib) search(ef int) (answers, error) {
	if err := binary.Write(h.in, binary.NativeEndian, uint32(ef)); err != nil {
		return nil, err
	}
	found := make(answers, queryCount*neighbors)
	return found, binary.Read(h.out, binary.NativeEndian, []uint32(found))
}

func (h *hnswlib) stop() {
	_ = h.in.Close()
	_ = h.process.Wait()
}
