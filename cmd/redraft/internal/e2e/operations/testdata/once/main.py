# This program uses the functions of docs/once.md, which the test puts before it.
#
# Its arguments are a mode, a port and a prefix for keys. The modes are plain, cluster, and bare, which leaves the tokens out. It sends
# INCR and LPUSH until its input ends, and then prints how many of each.
import itertools, logging, sys, threading
from concurrent.futures import ThreadPoolExecutor

logging.disable()  # RedisCluster logs each error that it handles
mode, port, name = sys.argv[1:]
client = (redis.RedisCluster if mode == "cluster" else redis.Redis)(host="127.0.0.1", port=int(port))


class WithoutTokens:
    def execute_command(self, *args):
        return client.execute_command(*args[3:])


class LosesReplies:
    """Loses the first reply for each token."""

    seen = set()

    def execute_command(self, *args):
        node = client.get_redis_connection(client.get_node_from_key(name)) if mode == "cluster" else client
        reply = node.execute_command(*args)
        if args[2] in self.seen:
            return reply
        self.seen.add(args[2])
        raise redis.ConnectionError()


lossy = LosesReplies()
assert acquire(lossy, name, 1) == 1  # it expires before the reply arrives
assert acquire(lossy, name, 600_000) == 2
assert not release(client, name, 1)
assert acquire(client, name, 600_000) is None
assert release(lossy, name, 2)
assert acquire(client, name, 600_000) == 3

for key in [name + str(i) for i in range(8)] * 2:
    if mode == "cluster":
        assert client.execute_command("RAFT", "ONCE", key, "INCR", key) == 1
        assert once(client, key, "EVAL", "return redis.call('get', KEYS[1])", 1, key) == b"1"
    else:
        assert client.pipeline().execute_command("RAFT", "ONCE", key).incr(key).execute()[1] == 1

own = name + ":own"
assert [once(client, own, "INCR", own, token=own) for _ in range(2)] == [1, 1]
assert once(client, "", "PUBLISH", "channel", "message") == 0
assert once(client, "", "EVAL", "return 7", 0) == 7


def fails_at_once(r, *command):
    began = time.monotonic()
    try:
        once(r, name, *command)
    except redis.RedisError:
        return time.monotonic() - began < 30
    return False


for code in "NOPERM", "OOM", "NOAUTH", "WRONGTYPE":
    assert fails_at_once(client, "EVAL", "return redis.error_reply(ARGV[1])", 1, name, code + " for good"), code
assert fails_at_once(redis.Redis(host="127.0.0.1", port=int(port), username="nobody", password="wrong"), "INCR", name)

writer, stopped = WithoutTokens() if mode == "bare" else client, threading.Event()
counted, pushed = itertools.count(1), itertools.count(1)


def write(i):
    while not stopped.wait(0.01):
        if i % 2 == 0:
            once(writer, name + ":counter", "INCR", name + ":counter")
            next(counted)
        else:
            once(writer, name + ":list", "LPUSH", name + ":list", next(pushed))


with ThreadPoolExecutor(8) as pool:
    results = pool.map(write, range(8))
    sys.stdin.read()
    stopped.set()
    list(results)
print(next(counted) - 1, next(pushed) - 1)
