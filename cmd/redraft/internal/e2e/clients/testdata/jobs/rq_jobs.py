"""RQ's part of TestClientsJobs: the function that the workers call, and a producer, rq_jobs.py FIRST STEP END SECONDS.

The producer prints a line for each job, with what went wrong, if anything did.
"""

import os
import sys
import time

import redis
import rq

import job


def work(number):
    job.execute(number)


if __name__ == "__main__":
    first, step, end = map(int, sys.argv[1:4])
    queue = rq.Queue(connection=redis.from_url(os.environ["JOBS_URL"]))
    for number in range(first, end, step):
        began = time.time()
        try:
            queue.enqueue("rq_jobs.work", number)
            print(number, began, flush=True)
        except Exception as e:  # noqa: BLE001, the test decides which errors may be
            print(number, began, repr(e).replace("\n", " "), flush=True)
        time.sleep(float(sys.argv[4]))
