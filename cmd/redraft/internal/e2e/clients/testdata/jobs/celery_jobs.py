"""Celery's part of TestClientsJobs: the task for the workers, and a producer, celery_jobs.py FIRST STEP END SECONDS.

The producer prints a line for each job, with what went wrong, if anything did.
"""

import gc
import os
import sys
import time

import celery

import job

app = celery.Celery("jobs", broker=os.environ["JOBS_URL"], backend=os.environ["JOBS_URL"])
if "JOBS_HOLD" in os.environ:  # TestClientsOutage
    app.conf.broker_transport_options = {"visibility_timeout": 30}
    app.conf.task_ignore_result = True  # so that a worker confirms its next job during the outage, instead of waiting to store a result


@app.task
def work(number):
    job.execute(number)


if __name__ == "__main__":
    from celery_jobs import work  # under the name that the workers know

    gc.disable()  # redis-py 4.3 can deadlock when the collector frees a PubSub: its __del__ takes the lock of the pool
    first, step, end = map(int, sys.argv[1:4])
    for number in range(first, end, step):
        began = time.time()
        try:
            work.delay(number)
            print(number, began, flush=True)
        except Exception as e:  # noqa: BLE001, the test decides which errors may be
            print(number, began, repr(e).replace("\n", " "), flush=True)
        time.sleep(float(sys.argv[4]))
