package subcommands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
)

// fromStdin is the path that stands for the standard input.
const fromStdin = "-"

var errNoInput = errors.New("the standard input is empty: redirect a file to it. With kubectl exec or docker exec, add -i")

// spoolStdin returns paths, with fromStdin replaced by a temporary copy of the standard input. A copy is needed because a file is read
// twice, to verify it before anything is changed. Unless there is an error, the caller must call remove.
func (p *Program) spoolStdin(paths []string) (replaced []string, remove func(), err error) {
	i := slices.Index(paths, fromStdin)
	terminal, isFile := p.Stdin.(*os.File)
	switch {
	case i < 0:
		return paths, func() {}, nil
	case slices.Contains(paths[i+1:], fromStdin):
		return nil, nil, errors.New("the standard input can be read only once")
	case p.Stdin == nil:
		return nil, nil, errNoInput
	case isFile && isTerminal(terminal):
		return nil, nil, errors.New("the standard input is a terminal: redirect a file to it. With kubectl exec or docker exec, leave out -t")
	}
	dir, err := temporaryDir(p.Env, "stdin")
	if err != nil {
		return nil, nil, fmt.Errorf("no room for a copy of the standard input; set TMPDIR: %w", err)
	}
	remove = func() { _ = os.RemoveAll(dir) }
	replaced = slices.Clone(paths)
	replaced[i] = filepath.Join(dir, "stdin")
	if err := p.saveStdin(replaced[i]); err != nil {
		remove()
		return nil, nil, err
	}
	return replaced, remove, nil
}

// saveStdin copies the standard input to a new file. A signal ends it with an error, even if the input has stalled.
func (p *Program) saveStdin(path string) error {
	ctx, stop := p.Interruptible()
	defer stop()
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	copied := make(chan error, 1)
	go func() {
		n, err := io.Copy(file, p.Stdin)
		if err == nil && n == 0 {
			err = errNoInput
		}
		copied <- err
	}()
	select {
	case err = <-copied:
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	return cmp.Or(err, file.Close())
}
