"""A script that runs a command until its own input ends, as it does when its parent dies, even by SIGKILL.

Linux's parent death signal is no alternative: it fires when the thread that started the command ends.
"""

import os
import shutil
import subprocess
import sys
import threading


def main(directory: str, command: list[str]) -> int:
    process = subprocess.Popen(command, stdin=subprocess.DEVNULL)
    is_orphan = threading.Event()

    def stop_with_parent() -> None:
        if not os.read(sys.stdin.fileno(), 1):
            is_orphan.set()
        process.kill()

    threading.Thread(target=stop_with_parent, daemon=True).start()
    try:
        return process.wait()
    finally:
        process.kill()
        if is_orphan.is_set():
            shutil.rmtree(directory, ignore_errors=True)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], sys.argv[2:]))
