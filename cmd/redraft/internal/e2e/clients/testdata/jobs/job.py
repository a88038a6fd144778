"""The job that the workers of Celery and RQ execute."""

import os
import time


def execute(number):
    """Records the job. If the directory JOBS_HOLD exists, the job first leaves a file there, and waits until the directory is gone."""
    hold = os.environ.get("JOBS_HOLD", "")
    if os.path.exists(hold):
        open(os.path.join(hold, str(number)), "w").close()
    while os.path.exists(hold):
        time.sleep(0.1)
    with open(os.environ["JOBS_EXECUTED"], "a") as f:
        f.write(f"{number} {time.time()}\n")
