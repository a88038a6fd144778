package vector

import (
	"errors"
	"fmt"
)

// The errors of Load.
var (
	errVersion = errors.New("vector index: unknown format")
	errDamaged = errors.New("vector index: damaged")
	errVectors = errors.New("vector index: the keys have other vectors than the index")
)

// clientError is an error whose text goes to a client.
type clientError string

func (e clientError) Error() string { return string(e) }

const errVamanaElement = clientError("Not supported data type is given. Expected: FLOAT16, FLOAT32")

func errRange(a Algorithm, option string, lowest, highest int) error {
	return clientError(fmt.Sprintf("Bad arguments for vector similarity %s index `%s`: Value is outside acceptable bounds (%d to %d)",
		a, option, lowest, highest))
}

func errBlobSize(got, want int) error {
	return clientError(fmt.Sprintf("Could not add vector with blob size %d (expected size %d)", got, want))
}

func errLength(got, want int) error {
	return clientError(fmt.Sprintf("Invalid vector length. Expected %d, got %d", want, got))
}

func errElement(position int) error {
	return clientError(fmt.Sprintf("Invalid vector element at index %d", position))
}
