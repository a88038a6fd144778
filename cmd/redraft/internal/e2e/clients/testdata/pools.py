"""Threads that share one redis-py client for each node, with its pool and its default settings. Called by TestClientsPools.

    pools.py PORT PORT PORT

Each thread writes through one node and reads through the next one, and must see what it has written. For each error, and for each reply
that takes longer than 20 ms, it prints

    event NODE FROM TO ERROR

where FROM and TO are times, and ERROR is empty if there was a reply. For each line of input it prints the number of replies so far:

    replies COUNT

It ends when the input ends.
"""

import sys
import threading
import time

import redis

clients = [redis.Redis(port=int(port), decode_responses=True) for port in sys.argv[1:]]
lock = threading.Lock()
ended = threading.Event()
replies = 0
SLOW = 0.02


def ask(node, command, want):
    """Executes a command at a node, and returns whether the reply was as wanted."""
    global replies
    began, error = time.time(), ""
    try:
        reply = command(clients[node])
        if reply != want:
            error = f"the reply is {reply!r} instead of {want!r}"
    except Exception as e:  # noqa: BLE001, the test decides which errors are allowed
        error = repr(e).replace("\n", " ")
    now = time.time()
    with lock:
        replies += not error
        if error or now - began > SLOW:
            print("event", node, began, now, error, flush=True)
    return not error


def work(thread):
    number, key = 0, f"python:{thread}:0"
    while not ended.is_set():
        number += 1
        time.sleep(0.005)
        node = number % len(clients)
        if ask(node, lambda client: client.set(key, number), True):
            ask((node + 1) % len(clients), lambda client: client.get(key), str(number))
        else:  # the SET may still be executed
            key = f"python:{thread}:{number}"


threads = [threading.Thread(target=work, args=(i,)) for i in range(6)]
for t in threads:
    t.start()
for _ in sys.stdin:
    with lock:
        print("replies", replies, flush=True)
ended.set()
for t in threads:
    t.join()
