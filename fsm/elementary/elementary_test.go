package elementary

import (
	"bufio"
	"math"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// functions returns the functions of this package by name.
func functions() map[string]any {
	return map[string]any{
		"sin": Sin, "cos": Cos, "tan": Tan, "asin": Asin, "acos": Acos, "atan": Atan, "atan2": Atan2, "sinh": Sinh, "cosh": Cosh,
		"tanh": Tanh, "exp": Exp, "log": Log, "log10": Log10, "pow": Pow,
	}
}

// TestResults compares results with known ones, bit by bit, because all CPUs must calculate the same results. The file
// testdata/nearest contains the double nearest to the exact result, calculated by mpmath 1.3 with 1400 bits. The file
// testdata/special contains the results of glibc 2.36 for special values.
func TestResults(t *testing.T) {
	t.Parallel()
	all := functions()
	for _, name := range []string{"testdata/nearest", "testdata/special"} {
		file, err := os.Open(name)
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		lines := bufio.NewScanner(file)
		for lines.Scan() {
			var x []float64
			words := strings.Fields(strings.Replace(lines.Text(), "=", "", 1))
			for _, word := range words[1:] {
				f, err := strconv.ParseFloat(word, 64)
				if err != nil {
					t.Fatal(err)
				}
				x = append(x, f)
			}
			got, want := 0.0, x[len(x)-1]
			switch f := all[words[0]].(type) {
			case func(float64) float64:
				got = f(x[0])
			case func(a, b float64) float64:
				got = f(x[0], x[1])
			}
			if math.Float64bits(got) != math.Float64bits(want) && !(math.IsNaN(got) && math.IsNaN(want)) {
				t.Errorf("%s: %s: got %x", name, lines.Text(), got)
			}
		}
	}
}

// TestNoFusedOperations compiles this package for arm64, and looks for fused multiply-add instructions. The
// compiler may use one for x*y + z, which rounds differently than on amd64. The only one allowed is the explicit
// math.FMA in pair.go.
func TestNoFusedOperations(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("slow: compiles the package for arm64")
	}
	build := exec.Command("go", "build", "-gcflags=-S", ".")
	build.Env = append(os.Environ(), "GOARCH=arm64", "CGO_ENABLED=0")
	out, err := build.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%.1000s", err, out)
	}
	source, err := os.ReadFile("pair.go")
	if err != nil {
		t.Fatal(err)
	}
	before, _, _ := strings.Cut(string(source), "math.FMA(")
	allowed := "pair.go:" + strconv.Itoa(1+strings.Count(before, "\n")) + ")"
	fused := regexp.MustCompile(`\([^)]*\)\s+FN?M(ADD|SUB)[DS]`).FindAllString(string(out), -1)
	if len(fused) == 0 {
		t.Error("found no fused instruction, not even math.FMA")
	}
	for _, place := range fused {
		if !strings.Contains(place, allowed) {
			t.Errorf("%s: a product and a sum are fused; write float64(…) around the product", place)
		}
	}
}

func BenchmarkFunctions(b *testing.B) {
	for name, f := range functions() {
		b.Run(name, func(b *testing.B) {
			for i := 0; b.Loop(); i++ {
				x := float64(i&1023+1) / 1025
				switch f := f.(type) {
				case func(float64) float64:
					f(x)
				case func(a, b float64) float64:
					f(x, 2.7)
				}
			}
		})
	}
}
