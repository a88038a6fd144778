package program

import (
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestBashCompletion: the script must get its candidates from the program. It is called as bash does after a tab.
func TestBashCompletion(t *testing.T) { harness.Loopback(t, testBashCompletion) }

func testBashCompletion(t *harness.T) {
	const script = `eval "$("$0" completion bash)"
		COMP_WORDS=("$0" ping --cac) COMP_CWORD=2
		_redraft "$0" --cac ping
		echo "${COMPREPLY[@]}"`
	out, err := t.Command("bash", "-c", script, t.Program()).CombinedOutput()
	if string(out) != "--cacert --cacertdir\n" {
		t.Errorf("got %q, %v", out, err)
	}
}
