package cgroup

import (
	"os"
	"testing"
	"testing/fstest"
)

const (
	mountV2 = "22 1 8:1 / / rw - ext4 /dev/sda1 rw\n30 22 0:26 / /cg rw shared:4 - cgroup2 cgroup2 rw\n"
	mountV1 = "35 31 0:32 / /cg rw - cgroup cgroup rw,memory\n36 31 0:33 / /cpu rw - cgroup cgroup rw,cpu\n" +
		"41 31 0:38 / /unified rw - cgroup2 cgroup2 rw\n"
	noneV1 = "9223372036854771712\n"
)

func TestRead(t *testing.T) {
	type files = map[string]string // below /cg
	for _, c := range []struct {
		name, own, mounts string
		files             files
		want              Memory
	}{
		{"no cgroups", "", "", nil, Memory{}},
		{"v2, no limit", "0::/a\n", mountV2, files{"a/memory.max": "max\n", "a/memory.stat": "anon 5\n"}, Memory{}},
		{"v2, container", "0::/\n", mountV2, files{"memory.max": "1000\n", "memory.high": "max\n",
			"memory.stat": "anon 100\nfile 800\nshmem 20\nsock 3\nanon_thp 50\nslab_reclaimable 70\n"}, Memory{1000, 123}},
		{"v2, memory.high", "0::/\n", mountV2, files{"memory.max": "1000\n", "memory.high": "800\n"}, Memory{800, 0}},
		{"v2, limit of a parent", "0::/a/b:c\n", mountV2, files{"a/b:c/memory.max": "max\n", "a/b:c/memory.stat": "anon 100\n",
			"a/memory.max": "1000\n", "a/memory.stat": "anon 300\n"}, Memory{1000, 300}},
		{"v2, a larger parent is fuller", "0::/a/b\n", mountV2, files{"a/b/memory.max": "1000\n", "a/b/memory.stat": "anon 100\n",
			"a/memory.max": "9000\n", "a/memory.stat": "anon 8800\n"}, Memory{1000, 800}},
		{"v2, outside the namespace", "0::/../b\n", mountV2, files{"memory.max": "1000\n"}, Memory{}},
		{"v2, malformed", "0::/\nx\n", "-\n - \n" + mountV2, files{"memory.max": "-5", "memory.high": "", "memory.stat": "anon\n"}, Memory{}},
		{"v1, no limit", "4:memory:/a\n0::/\n", mountV1, files{"a/memory.limit_in_bytes": noneV1,
			"a/memory.stat": "hierarchical_memory_limit " + noneV1}, Memory{}},
		{"v1, limit of a parent", "0::/\n4:memory:/a/b\n", mountV1, files{"a/memory.limit_in_bytes": "1000\n",
			"a/memory.stat": "rss 1\ntotal_cache 700\ntotal_rss 200\ntotal_shmem 30\n"}, Memory{1000, 230}},
		{"v1, container with a hidden parent", `4:cpu,memory:/pod\x2d1`, `35 31 0:32 /pod\134x2d1 /cg ro - cgroup cgroup rw,cpu,memory`,
			files{"memory.limit_in_bytes": noneV1, "memory.stat": "hierarchical_memory_limit 1000\ntotal_rss 200\n"}, Memory{1000, 200}},
		{"v1, another cgroup is mounted", "4:memory:/ab\n", "35 31 0:32 /a /cg ro - cgroup cgroup rw,memory\n",
			files{"memory.limit_in_bytes": "1000\n"}, Memory{}},
	} {
		all := fstest.MapFS{"proc/self/cgroup": {Data: []byte(c.own)}, "proc/self/mountinfo": {Data: []byte(c.mounts)}}
		for name, text := range c.files {
			all["cg/"+name] = &fstest.MapFile{Data: []byte(text)}
		}
		dir := t.TempDir()
		if err := os.CopyFS(dir, all); err != nil {
			t.Fatal(err)
		}
		if got := Find(os.DirFS(dir)).Read(); got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}
