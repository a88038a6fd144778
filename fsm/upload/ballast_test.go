package upload

import "testing"

// TestBallast: a ballast grows to nearly the size of its upload, and is gone before the last part.
func TestBallast(t *testing.T) {
	t.Parallel()
	var s Set
	most, p := 0, Part{ID: "a", Size: minBallastUpload, Data: make([]byte, blockBytes), Ballast: true}
	for ; p.Offset < p.Size-blockBytes; p.Offset += blockBytes {
		if err := s.Add(p, 1, p.Size); err != nil {
			t.Fatal(err)
		}
		most = max(most, len(s.uploads[0].ballast.blocks))
	}
	if left := len(s.uploads[0].ballast.blocks); most != 15 || left != 0 || s.Bytes() != p.Offset {
		t.Errorf("the ballast had %d blocks and has %d, and %d bytes are counted", most, left, s.Bytes())
	}
}
