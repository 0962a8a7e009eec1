"""Shows its secrets in each way that a program can: in its output, keys, values, an error reply and a failure."""

import os
import sys

from shop import ask


def forms(secret: str) -> list[str]:
    """Whole, cut at either end, and shortened in the middle as pytest does it."""
    return [secret, secret[:-3], secret[5:], f"{secret[:11]}...{secret[-12:]}"]


def shows() -> None:
    """Uses a variable, the value of an option and the password of a URL."""
    password = sys.argv[sys.argv.index("--password") + 1]
    in_url = sys.argv[-1].split(":")[2].split("@")[0]
    shown = forms(os.environ["TOKEN"]) + forms(password) + forms(in_url)
    print(*sys.argv, *shown)
    assert ask("INCR", "{b}:" + os.environ["TOKEN"][4:]) == "1", f"refused {shown[3]} {shown[5]} {shown[10]}"
    ask("RPUSH", "{b}:list", *shown)
    if "fails" in sys.argv:
        # The server quotes only the beginning of the arguments.
        ask("NOPE", "a" * 100 + shown[0], tries=1)


def queues() -> None:
    """The names of the queues come from the environment."""
    lengths = [ask("RPUSH", os.environ[name], "job") for name in ("AUDIT", "PAYMENT", "MAIL")]
    assert lengths[1] == "1", "the payment was queued twice"


if __name__ == "__main__":
    globals()[sys.argv[1]]()
