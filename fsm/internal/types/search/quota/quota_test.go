package quota

import "testing"

func TestLimit(t *testing.T) {
	q := Quota{Limit: 3, Exceeded: "more than %d"}
	if err := Run(func() { q.Spend(3) }); err != nil {
		t.Fatal(err)
	}
	if err := Run(func() { q.Spend(1) }); err == nil || err.Error() != "more than 3" || q.Used != 3 {
		t.Fatalf("got %v after %d", err, q.Used)
	}
}

func TestOtherPanicsPass(t *testing.T) {
	defer func() {
		if p := recover(); p != "other" {
			t.Errorf("recovered %v", p)
		}
	}()
	t.Errorf("Run returned %v", Run(func() { panic("other") }))
}
