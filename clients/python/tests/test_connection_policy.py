"""Replays the traces that all four clients share. The first lines of that file give the format."""

from collections import defaultdict
from pathlib import Path

import pytest

from fencepost._connection_policy import Attempt, CallLimits, ConnectionPolicy, Traits

TRACES = (Path(__file__).parents[2] / "connection-policy.txt").read_text().strip().split("\n\n")[1:]


def parse(line):
    event, _, action = line.partition(" -> ")
    now_ms, name, *words = event.split()
    return int(now_ms), name, defaultdict(str, (word.split("=") for word in words)), action


def listed(items):
    return ",".join(map(str, items)) or "none"


def optional(ms):
    return "none" if ms is None else ms


def apply(policy, calls, now_ms, name, fields):
    def number(key):
        return int(fields[key] or 0)

    def start_call():
        limits = CallLimits(number("timeout"), number("attempt"), number("poll"), number("slack"))
        calls[number("call")] = policy.start_call(now_ms, limits)

    def tick():
        checks = policy.tick()
        return "stop" if checks is None else listed(f"{at}:{quiet}" for at, quiet in checks)

    at, call = number("at"), calls.get(number("call"))
    attempt = Attempt(number("sent"), is_renewal=fields["renewal"] == "true")
    events = {
        "heard": lambda: policy.heard(at, node=fields["node"], leader=fields["leader"], pace_ms=number("pace")),
        "spread": policy.spread_ms,
        "choose": lambda: policy.choose(now_ms, is_renewal=attempt.is_renewal),
        "chooseFollower": lambda: policy.choose_follower(now_ms),
        "succeeded": lambda: policy.succeeded(at),
        "failed": lambda: policy.failed(now_ms, at, fields["reason"]),
        "overdueAfter": lambda: policy.overdue_after_ms(usual_ms=number("usual"), ttl_ms=number("ttl")),
        "responded": lambda: policy.responded(now_ms, at, attempt, fields["code"]),
        "timedOut": lambda: policy.timed_out(now_ms, at, attempt),
        "stalled": lambda: policy.stalled(now_ms, at, attempt),
        "overdue": lambda: policy.overdue(now_ms, at, attempt.sent_at_ms),
        "renewing": lambda: policy.renewing(now_ms, at, is_connecting=fields["connecting"] == "true"),
        "broke": lambda: policy.broke(now_ms, at),
        "disconnected": lambda: policy.disconnected(at),
        "dismissed": lambda: policy.dismissed(now_ms, at),
        "beganWaiting": lambda: policy.began_waiting(at),
        "endedWaiting": lambda: policy.ended_waiting(at),
        "tick": tick,
        "checked": lambda: listed(policy.checked(at, fields["leader"])),
        "startCall": start_call,
        "nextAttempt": lambda: optional(policy.next_attempt(now_ms, call)),
        "retry": lambda: optional(policy.retry(now_ms, call, reason=fields["reason"], delay_ms=number("delay"))),
    }
    action = events[name]()
    return "" if action is None else str(action).lower()


@pytest.mark.parametrize("trace", TRACES, ids=lambda trace: trace.splitlines()[0])
def test_the_policy_takes_the_actions_of_the_trace(trace):
    _, start, *lines = trace.splitlines()
    _, _, setup, _ = parse(start)
    traits = Traits(redials=setup["redials"] == "true")
    policy, calls = ConnectionPolicy(int(setup["endpoints"]), traits, lambda: float(setup["random"] or 0)), {}
    for line in lines:
        now_ms, name, fields, action = parse(line)
        assert apply(policy, calls, now_ms, name, fields) == action, line
