package waitlock

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTimePassesDuringLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Mutex
		if first, second := m.TryLock(), m.TryLock(); !first || second {
			t.Fatalf("TryLock returns %v, then %v", first, second)
		}
		began := time.Now()
		time.AfterFunc(time.Hour, m.Unlock)
		m.Lock()
		if took := time.Since(began); took != time.Hour {
			t.Errorf("Lock has returned after %v", took)
		}
	})
}

func TestUnlockOfUnlocked(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("no panic")
		}
	}()
	new(Mutex).Unlock()
}
