package interop

import (
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects/objectstest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// startWithKeys starts a node in which k is "kept", and another key has about size bytes that cannot be compressed.
func startWithKeys(t *harness.T, size int, flags ...string) *harness.Node {
	n := t.NewNode("node", flags...).Start().Ready()
	large := make([]byte, size)
	_, _ = rand.Read(large)
	n.Must("MSET", "k", "kept", "large", string(large))
	return n
}

func contentOf(t *harness.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

func objectContent(t *harness.T, store objects.Store, name string) string {
	t.Helper()
	r, _, err := store.Open(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	content, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

func putObject(t *harness.T, store objects.Store, name, content string) {
	t.Helper()
	if err := store.Replace(t.Context(), name, []byte(content), ""); err != nil {
		t.Fatal(err)
	}
}

// expectReadable passes a backup of startWithKeys to everything that reads backups.
func expectReadable(t *harness.T, backup string, flags ...string) {
	t.Helper()
	with := func(args ...string) []string { return append(args, flags...) }
	t.MustRun(with("check", backup)...)

	restored := t.NewNode("restored")
	t.MustRun(restored.RestoreArgs(with("--from", backup)...)...)
	restored.WantStart("kept", "").Must("FLUSHALL")
	t.MustRun(with("import", "--to", restored.URL(), backup)...)
	if out := t.MustRun(with("import", "--to", restored.URL(), "--keep-existing", "--from", backup)...); !strings.Contains(out, "2 kept") {
		t.Errorf("the second import says: %s", out)
	}
	restored.Stop()

	created := t.NewNode("created", with("--restore", backup)...)
	created.WantStart("kept", "the data are loaded").Stop()
	created.WantStart("kept", "--restore has no effect").Stop()

	exported := filepath.Join(t.TempDir(), "export.rdb")
	t.MustRun(with("export", "--dir", backup, "--to-latest", exported)...)
	t.NewNode("exported", "--restore", exported).WantStart("kept", "").Stop()
}

func TestBackupInBucket(t *testing.T) { harness.Simulated(t, testBackupInBucket) }

func testBackupInBucket(t *harness.T) {
	bucket := t.StartBucket()
	store := bucket.Store("")
	n := startWithKeys(t, 100<<10)
	url := bucket.URL("daily/b.rdb")
	backup := "backup --from " + n.Addr + " "
	t.ExpectRun(0, backup+url, url, "checked")
	t.ExpectRun(0, backup+url)
	expectReadable(t, url)

	recipient, identity := t.NewKey()
	encrypted := bucket.URL("daily/b.rdb.age") + "?region=" + objectstest.Region
	for range 2 { // the second time, it must recognize the object without the private key
		t.ExpectRun(0, backup+encrypted+" --backup-recipients "+recipient)
	}
	if strings.Contains(objectContent(t, store, "daily/b.rdb.age"), "kept") {
		t.Error("the object is not encrypted")
	}
	expectReadable(t, encrypted, "--backup-identity", identity)

	exported := bucket.URL("export.rdb.age")
	t.MustRun("export", "--dir", n.Dir(), "--to-latest", "--backup-recipients", recipient, exported)
	t.ExpectRun(1, "check "+exported, "it is encrypted")
	t.NewNode("exported", "--restore", exported, "--backup-identity", identity).WantStart("kept", "")
}

func TestBucketErrors(t *testing.T) { harness.Simulated(t, testBucketErrors) }

func testBucketErrors(t *harness.T) {
	bucket := t.StartBucket()
	store := bucket.Store("")
	n := startWithKeys(t, 100<<10)
	url := bucket.URL("b.rdb")
	backup := "backup --from " + n.Addr + " "
	t.ExpectRun(0, backup+url)
	whole := objectContent(t, store, "b.rdb")

	putObject(t, store, "notes", "text")
	t.ExpectRun(1, backup+bucket.URL("notes"), "choose another name")
	t.ExpectRun(1, backup+bucket.URL("daily")+"/", "not an object")
	t.ExpectRun(1, backup+"s3://missing/b.rdb", "the bucket missing does not exist")
	end := bucket.Inject(objectstest.Full())
	t.ExpectRun(1, backup+url, "the store is full")
	end()
	if objectContent(t, store, "notes") != "text" || objectContent(t, store, "b.rdb") != whole {
		t.Error("a failed backup has changed an object")
	}

	putObject(t, store, "cut.rdb", whole[:len(whole)-100])
	putObject(t, store, "aof", harness.RDBWith("v")+"*1\r\n$8\r\nFLUSHALL\r\n")
	t.ExpectRun(1, "check "+bucket.URL("cut.rdb"), "cut off")
	t.NewNode("aof").RefusedWith([]string{"--restore", bucket.URL("aof")}, "other data follows")
	t.ExpectRun(1, "import --keep-existing --to "+n.URL()+" "+bucket.URL("aof"), "other data follow")
	for _, read := range []string{"check ", "restore --dir " + t.TempDir() + " --from ", "import --keep-existing --to " + n.URL() + " "} {
		t.ExpectRun(1, read+bucket.URL("none.rdb"), "no such object")
		end = bucket.Inject(objectstest.TruncatedBodies())
		t.ExpectRun(1, read+url, "the download is truncated")
		end()
		end = bucket.Inject(objectstest.WrongCredentials())
		t.ExpectRun(1, read+url, "wrong credentials")
		end()
	}
}

// TestMisplacedSecrets: a secret in the wrong place is rejected, and is not shown.
func TestMisplacedSecrets(t *testing.T) { harness.Simulated(t, testMisplacedSecrets) }

func testMisplacedSecrets(t *harness.T) {
	t.StartBucket()
	const key = "AGE-SECRET-KEY-1HUNTER2"
	const url = "s3://id:hunter2@backups/b.rdb"
	dir := " --dir " + t.TempDir()
	lines := []string{
		"check " + url, "backup " + url, "import " + url, "import --from " + url, "restore --from " + url + dir, "--restore " + url + dir,
		"export --to-latest" + dir + " " + url, "export --list --dir " + url, "check s3://id:hunter2/x@backups/b.rdb",
		"--check-config --backup-url " + url, "--check-config --backup-url s3://backups/p?secret=hunter2",
		"--check-config --backup-url s3://backups/p?endpoint=http://id:hunter2@127.0.0.1",
		"--check-config " + t.WriteFile("redraft.conf", "backup-recipients "+key+"\nbackup-identity "+key+"\n"),
	}
	for _, flag := range []string{"recipients " + key, "recipients hunter2", "identity " + key, "endpoint http://id:hunter2@127.0.0.1"} {
		for _, command := range []string{"--check-config", "backup -", "check b.rdb", "import b.rdb", "restore --from b.rdb" + dir} {
			lines = append(lines, command+" --backup-"+flag)
		}
	}
	for _, line := range lines {
		if out := strings.ToLower(t.ExpectRun(1, line)); strings.Contains(out, "hunter2") {
			t.Errorf("%s shows the secret: %s", line, out)
		}
	}
	for _, flag := range []string{"url s3://b", "url s3://backups//p", "endpoint ftp://127.0.0.1", "region a/b", "recipients age1short"} {
		name, _, _ := strings.Cut(flag, " ")
		t.ExpectRun(1, "--check-config --backup-"+flag, "backup-"+name+": ")
	}
}

func TestBackupToStandardOutput(t *testing.T) { harness.Simulated(t, testBackupToStandardOutput) }

func testBackupToStandardOutput(t *harness.T) {
	n := startWithKeys(t, 100<<10)
	out, messages, status := t.Redraft("backup", "--from", n.Addr, "-")
	if status != 0 || !strings.Contains(messages, fmt.Sprintf("standard output: %d bytes", len(out))) {
		t.Fatalf("status %d after %d bytes: %s", status, len(out), messages)
	}
	t.MustRun("check", t.WriteFile("b.rdb", out))

	recipient, identity := t.NewKey()
	encrypted := t.WriteFile("b.rdb.age", t.MustRun("backup", "--from", n.Addr, "--backup-recipients", recipient, "-"))
	expectReadable(t, encrypted, "--backup-identity", identity)
}

// writerFunc is a function that is an io.Writer.
type writerFunc func(p []byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// TestBackupToStandardOutputDoesNotStartOver: a second attempt would append a whole backup to a part of one.
func TestBackupToStandardOutputDoesNotStartOver(t *testing.T) {
	harness.AlwaysSimulated(t, func(t *harness.T) {
		n := startWithKeys(t, 3<<20)
		var messages strings.Builder
		stdout := writerFunc(func(p []byte) (int, error) {
			if !n.Exited() {
				n.Kill()
			}
			return len(p), nil
		})
		status := t.SimulatedProgram(stdout, &messages).Main([]string{"backup", "--from", n.Addr, "-"})
		if text := messages.String(); status != 1 || strings.Contains(text, "starting over") || !strings.Contains(text, "not a usable backup") {
			t.Errorf("status %d: %s", status, text)
		}
	})
}

func TestBackupRefusesTerminal(t *testing.T) {
	harness.Processes(t, func(t *harness.T) {
		harness.StartTerminal(t, t.Program()+" backup -p "+t.FreePort()+" -").See("the standard output is a terminal", "exit status 1")
	})
}

// TestAgeDecryptsBackup: the age program turns an encrypted backup into an ordinary one, and redraft reads what age has encrypted.
func TestAgeDecryptsBackup(t *testing.T) { harness.Loopback(t, testAgeDecryptsBackup) }

func testAgeDecryptsBackup(t *harness.T) {
	harness.RequirePrograms(t, "age", "age-keygen", "redis-check-rdb")
	run := func(name string, args ...string) string {
		t.Helper()
		out, errs, status := t.Execute(nil, name, args...)
		if status != 0 {
			t.Fatalf("%s has failed: %s%s", name, out, errs)
		}
		return out
	}
	identity := t.WriteFile("key.txt", run("age-keygen"))
	recipient := strings.TrimSpace(run("age-keygen", "-y", identity))
	other, _ := t.NewKey()
	file := filepath.Join(t.TempDir(), "b.rdb.age")
	t.MustRun("backup", "--from", startWithKeys(t, 100<<10).Addr, "--backup-recipients", other, "--backup-recipients", recipient, file)
	plain := t.WriteFile("b.rdb", run("age", "-d", "-i", identity, file))
	run("redis-check-rdb", plain)
	t.MustRun("check", plain)
	t.MustRun("check", "--backup-identity", identity, t.WriteFile("armored", run("age", "-a", "-r", recipient, plain)))
}

func TestEncryptedSchedule(t *testing.T) { harness.Simulated(t, testEncryptedSchedule) }

func testEncryptedSchedule(t *harness.T) {
	dir := t.TempDir()
	recipient, identity := t.NewKey()
	_, wrongIdentity := t.NewKey()
	find := func(pattern string) []string {
		found, _ := filepath.Glob(filepath.Join(dir, "*", pattern))
		return found
	}
	n := t.NewNode("node", "--backup-dir", dir, "--backup-schedule", "1s", "--backup-keep", "0").Start().Ready()
	redistest.Eventually(t, "a backup that is not encrypted", func() bool { return len(find("*.rdb")) > 0 })
	n.Stop()
	n.Args = append(n.Args, "--backup-recipients", recipient, "--backup-identity", "/nonexistent")
	n.Start().Ready().Must("SET", "k", "kept")
	time.Sleep(time.Second)
	earlier := len(find("*.rdb.age"))
	redistest.Eventually(t, "two more backups", func() bool { return len(find("*.rdb.age")) >= earlier+2 })
	n.Stop()

	// Without the key, a restore must not fall back to the older backup.
	restored := t.NewNode("restored")
	restore := func(flags ...string) []string {
		return restored.RestoreArgs(append(flags, "--to-latest", "--from", dir)...)
	}
	t.MustRefuse("name the file with the private key in --backup-identity", restore()...)
	t.MustRefuse("wrong key", restore("--backup-identity", wrongIdentity)...)
	t.MustRefuse("backup-identity: open /nonexistent", restore("--backup-identity", "/nonexistent")...)
	t.MustRun(restore("--backup-identity", identity)...)
	restored.WantStart("kept", "")

	n.Start().Ready().Must("CONFIG", "SET", "backup-keep", "1")
	redistest.Eventually(t, "old backups to be deleted", func() bool { return len(find("*.rdb*")) == 1 })
	n.Stop()
	newest := contentOf(t, find("*.rdb.age")[0])
	t.ExpectRun(1, "check --backup-identity "+identity+" "+t.WriteFile("cut.age", newest[:len(newest)-1]), "truncated or damaged")

	const warning = "the files in archive-dir are not encrypted"
	t.ExpectRun(0, "--check-config --archive-dir "+dir+" --backup-recipients "+recipient, warning)
	t.NewNode("archiving", "--archive-dir", t.TempDir(), "--backup-recipients", recipient).WantStart(nil, warning)
}
