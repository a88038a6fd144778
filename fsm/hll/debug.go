package hll

import (
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
)

// RegisterValues returns the registers of a dense sketch.
func RegisterValues(b []byte) []byte {
	out := make([]byte, Registers)
	for i := range out {
		out[i] = register(b, i)
	}
	return out
}

// DecodeRuns returns the runs of a sparse sketch in the format of PFDEBUG DECODE: z:N is a one-byte run of N zero registers, Z:N is a
// two-byte run of N zero registers, and v:V,N is a run of N registers with the value V.
func DecodeRuns(b []byte) []byte {
	var out []byte
	for at := headerSize; at < len(b); {
		r := runAt(b, at)
		switch {
		case r.value > 0:
			out = append(strconv.AppendUint(append(out, "v:"...), uint64(r.value), 10), ',')
		case r.size == 1:
			out = append(out, "z:"...)
		default:
			out = append(out, "Z:"...)
		}
		out = append(strconv.AppendInt(out, int64(r.length), 10), ' ')
		at += r.size
	}
	return out[:max(0, len(out)-1)] // without the last space
}

// SelfTest implements PFSELFTEST. It writes and reads registers, and counts up to ten million elements, which are
// derived from salt. The count must be nearly right, and the same in both encodings. A sparse sketch becomes dense when it would exceed
// maxSparse bytes. The error contains the text of the reply.
func SelfTest(salt uint64, maxSparse int) error {
	if err := testRegisters(salt); err != nil {
		return err
	}
	both := [2][]byte{New(), New()}
	both[0], _ = ToDense(both[0]) // a new sketch is never corrupt
	checkpoint := uint64(1)
	var element [8]byte
	for n := uint64(1); n <= 10_000_000; n++ {
		binary.LittleEndian.PutUint64(element[:], n^salt)
		for i := range both {
			var err error
			both[i], _, err = Add(both[i], element[:], maxSparse)
			if err != nil {
				return fmt.Errorf("TESTFAILED %w", err)
			}
		}
		if n < checkpoint {
			continue
		}
		if err := testCount(both, n, maxSparse); err != nil {
			return err
		}
		checkpoint *= 10
	}
	return nil
}

// testRegisters writes numbers to the registers of a dense sketch and reads them back.
func testRegisters(salt uint64) error {
	for round := range uint64(1000) {
		d, _ := ToDense(New())
		at := func(i int) byte { return byte((salt+round+1)*uint64(i)*seed>>20) % (1 << registerBits) }
		for i := range Registers {
			raiseDense(d, i, at(i))
		}
		for i, got := range RegisterValues(d) {
			if got != at(i) {
				return fmt.Errorf("TESTFAILED Register %d should be %d but is %d", i, at(i), got)
			}
		}
	}
	return nil
}

// testCount checks the counts of two sketches with n elements. The first was always dense; the second began in the
// sparse encoding.
func testCount(both [2][]byte, n uint64, maxSparse int) error {
	if IsDense(both[1]) && n < uint64(maxSparse)/2 {
		return fmt.Errorf("TESTFAILED sparse encoding not used")
	}
	a, _ := Count(both[0])
	b, err := Count(both[1])
	if a != b || err != nil {
		return fmt.Errorf("TESTFAILED dense/sparse disagree")
	}
	absError := math.Abs(float64(n) - float64(a))
	limit := math.Ceil(1.04 / math.Sqrt(Registers) * 6 * float64(n)) // six standard errors
	if n == 10 {
		limit = 1
	}
	if absError > limit {
		return fmt.Errorf("TESTFAILED Too big error. card:%d abserr:%.0f", n, absError)
	}
	return nil
}
