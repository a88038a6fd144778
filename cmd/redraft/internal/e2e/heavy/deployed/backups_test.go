//go:build linux

package deployed

import (
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects/objectstest"
)

// This file follows docs/kubernetes-backups.md.

// startBucket starts an S3 server, and creates the Secrets with its credentials and with a new private key. It returns the values for
// the chart.
func (r *release) startBucket() (bucket *objectstest.Server, values []string) {
	l, err := net.Listen("tcp", ownAddress+":0")
	check(r.t, err)
	bucket = objectstest.NewServer(l)
	r.t.Cleanup(bucket.Close)
	recipient, identity := r.t.NewKey()
	r.kubectl("create secret generic redraft-s3 --from-literal AWS_ACCESS_KEY_ID=" + objectstest.AccessKey +
		" --from-literal AWS_SECRET_ACCESS_KEY=" + objectstest.SecretKey)
	r.kubectl("create secret generic redraft-key --from-file key.txt=" + identity)
	return bucket, []string{"backup.endpoint=http://" + l.Addr().String(), "backup.region=" + objectstest.Region,
		"backup.existingSecret=redraft-s3", "backup.recipients=" + recipient}
}

// TestRestoreFromBucket deletes all volumes while clients keep trying to write, and starts again from the bucket. Then it does so from a single backup.
func TestRestoreFromBucket(t *testing.T) { onCluster(t, testRestoreFromBucket) }

func testRestoreFromBucket(t *harness.T) {
	r := newRelease(t)
	bucket, access := r.startBucket()
	values := append(slices.Clone(access), "backup.url="+bucket.URL("prod"))
	r.deploy(values...)
	r.startWriters()
	await(t, "the first upload", func() error { return harness.ContainsEach(r.redraft("redraft-0", "status"), "Restorable") })
	r.step("delete all volumes and restore from the bucket", func() {
		r.cutOffClients()
		r.helm("uninstall", "redraft")
		r.kubectl("delete pvc --selector app.kubernetes.io/name=redraft")
		r.deploy(append(values, "restore.fromBucket=true", "restore.identitySecret=redraft-key")...)
	})
	r.stopWriters()

	file := bucket.URL("monday.rdb")
	r.redraft("redraft-0", "backup "+file)
	fromFile := append(access, "restore.file="+file, "restore.identitySecret=redraft-key")
	r.helm("uninstall", "redraft")
	r.awaitNoPods()
	r.begin(fromFile...)
	check(t, harness.ContainsEach(r.helm("get", "notes", "redraft"), "NOTHING IS RESTORED"))
	r.destroy()
	r.deploy(fromFile...)
	r.verify()
	r.kubectl("delete secret redraft-key")
	r.kubectl("delete pod redraft-0")
	r.awaitHealthy()
}

// cutOffClients keeps the writers from reaching the cluster. Otherwise the bucket could lack their last writes, as it does after a disaster.
func (r *release) cutOffClients() {
	r.kubectl("delete service redraft")
	await(r.t, "the writers to be cut off", func() error {
		before := r.writers.Count()
		for ordinal := range 3 {
			r.redraft(fmt.Sprint("redraft-", ordinal), "cli CLIENT KILL TYPE normal")
		}
		if r.writers.Count() != before {
			return errors.New("they still write")
		}
		return nil
	})
}

// TestLocalFiles takes a backup to the operator's machine, and brings it back in both ways.
func TestLocalFiles(t *testing.T) { onCluster(t, testLocalFiles) }

func testLocalFiles(t *harness.T) {
	r := newRelease(t)
	r.deploy()
	r.startWriters()
	r.stopWriters()
	r.redraft("redraft-0", "cli ACL SETUSER reader on nopass")
	backup := r.redraft("redraft-0", "backup -")
	r.redraft("redraft-0", "cli FLUSHALL")
	r.pipe(backup, "redraft-0", "import -p 6379 --keep-existing -")
	r.verify()

	r.destroy()
	r.begin("podAnnotations.redraft/maintenance=on")
	r.awaitPods(3, "Running")
	r.pipe(backup, "redraft-0", "restore --flags-of 1 --from -")
	r.deploy("podAnnotations.redraft/maintenance=null")
	r.verify()
	check(t, harness.ContainsEach(r.redraft("redraft-1", "cli ACL USERS"), "reader"))
}

// TestUndo brings back the keys of a database that was flushed while clients write to another one.
func TestUndo(t *testing.T) { onCluster(t, testUndo) }

func testUndo(t *harness.T) {
	r := newRelease(t)
	r.deploy()
	r.startWriters()
	r.quickStep("undo a flush", func() {
		r.redraft("redraft-0", "cli -n 1 SET greeting hello")
		r.redraft("redraft-0", "cli -n 1 FLUSHDB")
		before := r.redraft("redraft-0", "export --dir /data --before-flush last -")
		r.pipe(before, "redraft-0", "import -p 6379 --keep-existing --db 1 -")
	})
	check(t, harness.ContainsEach(r.redraft("redraft-2", "cli -n 1 GET greeting"), "hello"))
	r.stopWriters()
}

// TestLostMajority deletes two of three volumes, and continues from the third.
func TestLostMajority(t *testing.T) { onCluster(t, testLostMajority) }

func testLostMajority(t *harness.T) {
	r := newRelease(t)
	r.deploy()
	r.startWriters()
	r.stopWriters()
	r.pod("redraft-1").Must("DBSIZE") // so it has all writes
	r.kubectl("delete pvc data-redraft-0 data-redraft-2 --wait=false")
	for _, pod := range []string{"redraft-0", "redraft-2"} {
		r.kubectl("delete pod --grace-period 1 --wait=false " + pod)
	}
	r.awaitPods(3, "0/1     Running")

	r.kubectl("annotate pod redraft-1 redraft/maintenance=on")
	_, _ = r.tryKubectl("", "exec", "redraft-1", "--", "/redraft", "cli", "SHUTDOWN") // the command may end with its container
	await(t, "maintenance mode", func() error {
		return harness.ContainsEach(fmt.Sprint(r.tryKubectl("", "logs", "redraft-1")), "in maintenance mode")
	})
	plan := r.redraft("redraft-1", "recover --flags-of 1")
	t.Log(plan)
	r.redraft("redraft-1", "recover --flags-of 1 "+regexp.MustCompile(`--force-new-cluster \S+`).FindString(plan))
	r.kubectl("delete pod redraft-1")
	r.awaitHealthy()
	r.verify()
}
