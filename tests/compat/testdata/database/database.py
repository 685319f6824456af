import os
import signal
import sys


class Database:
    def write(self, text):
        if not text.strip():
            return
        square = int(text)
        if square % 2500 == 0 and not os.environ["FIXED"]:
            print("poison", square, file=sys.stderr, flush=True)
            if square % 10000 == 0:
                os.kill(os.getpid(), signal.SIGKILL)
            raise RuntimeError("a bug")
        try:
            with open(os.environ["DATABASE"], "a") as rows:
                rows.write(f"{square}\n")
        except OSError:
            print("refused", square, file=sys.stderr, flush=True)
            raise

    def flush(self):
        pass
