import itertools
import logging
import sys
import time

import redis

logging.disable()
mode, key, *ports = sys.argv[1:]


def connect():
    if mode == "sentinel":
        return redis.Sentinel([("127.0.0.1", int(p)) for p in ports]).master_for("mymaster")
    return redis.RedisCluster(startup_nodes=[redis.cluster.ClusterNode("127.0.0.1", int(p)) for p in ports])


client = connect()
for n in itertools.count(1):
    began = time.time()
    try:
        client.sadd(key, n)
        print(n, began, time.time(), flush=True)
    except (redis.RedisError, redis.exceptions.RedisClusterException) as e:
        print(repr(e), file=sys.stderr)
        if "cannot pickle" in str(e):  # a bug of version 4.3.4: the object never recovers from the loss of its first startup node
            client = connect()
    time.sleep(0.05)
