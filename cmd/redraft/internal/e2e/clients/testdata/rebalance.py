"""Executes commands with redis-py's RedisCluster, which has its default settings. For TestClientsRebalance.

    rebalance.py PORT

Each line of the input has one command, or several with semicolons between them, which are sent as a pipeline. The output has a line
for each command, with the reply or the error.
"""
import logging
import sys

import redis

logging.disable()  # version 4.3.4 logs each MOVED as an exception
client = redis.RedisCluster("127.0.0.1", int(sys.argv[1]), decode_responses=True)


def execute(commands):
    if len(commands) == 1:
        return [client.execute_command(*commands[0])]
    pipeline = client.pipeline()
    for command in commands:
        pipeline.execute_command(*command)
    return pipeline.execute()


for line in sys.stdin:
    commands = [command.split() for command in line.split(";")]
    try:
        replies = execute(commands)
    except Exception as e:
        replies = [repr(e)] * len(commands)
    print(*replies, sep="\n", flush=True)
