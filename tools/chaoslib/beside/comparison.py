"""Runs each round of faults against both Eir and Valkey, and sums up the results. Each run against
one of them (a trial) is a process with its own network."""
import collections
import contextlib
import ctypes
import dataclasses
import json
import multiprocessing
import os
import signal
from collections.abc import Callable, Generator, Iterator
from multiprocessing.connection import Connection, wait
from typing import Any, NamedTuple

from hosts.namespaces import NamespaceError

from .. import Failure
from ..nodes import NOT_NOW
from .hosts import Setup
from .judgement import Case, judge
from .outcome import Outcome
from .schedule import CLASSES, Round
from .service import EMPTIED, TWO_WRITERS, is_emptied
from .trial import run_trial

PR_SET_PDEATHSIG = 1
START_SECONDS = 0.5  # the delay between starting two trials, so that not all clusters form at once
Result = dict[str, Any]
FAILURES = Failure, NamespaceError


class Task(NamedTuple):
    setup: Setup
    plan: Round
    directory: str


def work(task: Task, parent: int, pipe: Connection) -> None:
    """Runs one trial in a child process. The child ends when its parent does; the child's servers
    then end too, and their files are removed."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, int(signal.SIGKILL))
    if os.getppid() != parent:
        return
    try:
        outcome = run_trial(*task)
    except (*FAILURES, *NOT_NOW) as error:
        pipe.send(error if isinstance(error, FAILURES) else Failure(str(error)))
        return
    with open(os.path.join(task.directory, "outcome.json"), "w", encoding="utf-8") as file:
        json.dump(dataclasses.asdict(outcome), file)
    pipe.send(outcome)


def run_all(tasks: list[Task],
            jobs: int) -> Generator[tuple[Task, Outcome | Failure | NamespaceError], None, None]:
    """Runs each task in its own process, `jobs` at a time. A multiprocessing pool would fork from a
    thread of its own, and the children would take the end of that thread for the death of their
    parent."""
    waiting = collections.deque(tasks)
    # The running tasks and their child processes, by the pipe from each child.
    running: dict[Any, tuple[Task, Any]] = {}
    try:
        while waiting or running:
            if waiting and len(running) < jobs:
                task, (ours, theirs) = waiting.popleft(), multiprocessing.Pipe(duplex=False)
                process = multiprocessing.get_context("fork").Process(
                    target=work, args=(task, os.getpid(), theirs))
                process.start()
                running[ours] = task, process
                theirs.close()
            ready: list[Any] = wait(list(running), START_SECONDS)
            for pipe in ready:
                try:
                    outcome = pipe.recv()
                except EOFError:
                    outcome = Failure("a trial ended without a result")
                task, process = running.pop(pipe)
                process.join()
                pipe.close()
                yield task, outcome
    finally:
        for _, process in running.values():
            process.kill()
            process.join()


def brief(outcome: Outcome) -> str:
    if outcome.needs_operator:
        return "stays down"
    return "%.1f s down, %d lost" % (outcome.seconds_without_service, len(outcome.lost()))


def compare(eir: Setup, valkey: Setup, plans: list[Round], jobs: int, directory: str,
            say: Callable[[str], None]) -> Result:
    tasks = [Task(setup, plan, os.path.join(directory, "round-%d" % plan.number, name))
             for plan in plans for name, setup in (("eir", eir), ("valkey", valkey))]
    outcomes: dict[int, dict[bool, Outcome]] = collections.defaultdict(dict)
    cases, troubles = [], []
    with contextlib.closing(run_all(tasks, jobs)) as results:
        for (setup, plan, _), outcome in results:
            if isinstance(outcome, FAILURES):
                if not outcomes:  # give up: no trial has succeeded yet, so probably none will
                    raise outcome
                troubles.append("round %d, %s: %s" % (plan.number, setup.program, outcome))
                say(troubles[-1])
                continue
            pair = outcomes[plan.number]
            pair[setup.is_eir] = outcome
            if len(pair) < 2:
                continue
            case = Case(plan, eir.shards, eir.replicas, eir.node_timeout, pair[True], pair[False])
            cases.append(case)
            say("%d/%d  #%d %s, %s: Eir %s; Valkey %s%s" % (
                len(cases), len(plans), plan.number, plan.story, plan.persistence, brief(case.eir),
                brief(case.valkey), "".join("; %s (%s)" % (one.kind, one.price or "VIOLATION")
                                            for one in judge(case))))
    return summarize(sorted(cases, key=lambda case: case.plan.number), troubles)


def totals(pairs: list[tuple[Outcome, Outcome]]) -> dict[str, int]:
    """Returns one server's totals over some rounds. Each pair has that server's outcome of a round
    first, and then the outcome of the server that it is compared with."""
    every = [one for one, _ in pairs]
    healed = [one for one in every if not one.needs_operator]
    both = [one for one, other in pairs if not one.needs_operator and not other.needs_operator]

    def seconds_of(reason: str) -> int:
        return round(sum(one.seconds_by_reason.get(reason, 0) for one in every))
    return {
        "rounds_that_needed_an_operator": len(every) - len(healed),
        "rounds_with_two_writers": sum("two_writers" in one.anomalies for one in every),
        "rounds_with_an_emptied_shard": sum(any(map(is_emptied, one.writes)) for one in every),
        "seconds_without_service": round(sum(one.seconds_without_service for one in every)),
        "seconds_with_two_writers": seconds_of(TWO_WRITERS),
        "seconds_with_an_emptied_shard": seconds_of(EMPTIED),
        "seconds_where_both_healed": round(sum(one.seconds_without_service for one in both)),
        "writes_acknowledged": sum(len(one.writes) for one in every),
        "writes_lost": sum(len(one.lost()) for one in every),
        "writes_lost_where_both_healed": sum(len(one.lost()) for one in both)}


def totals_of_both(cases: list[Case]) -> Result:
    return {"rounds": len(cases),
            "eir": totals([(case.eir, case.valkey) for case in cases]),
            "valkey": totals([(case.valkey, case.eir) for case in cases])}


def summarize(cases: list[Case], troubles: list[str]) -> Result:
    findings = [{"round": case.plan.number, "persistence": case.plan.persistence,
                 "faults": list(map(str, case.plan.hits)), **finding._asdict()}
                for case in cases for finding in judge(case)]
    violations = sum(finding["price"] is None for finding in findings)
    classes = {name: totals_of_both([case for case in cases
                                     if case.plan.class_among(case.host_count) == name])
               for name in CLASSES}
    return {**totals_of_both(cases), "classes": classes, "not_run": troubles, "findings": findings,
            "violations": violations, "passed": not violations and not troubles}


def table_of(result: Result) -> Iterator[str]:
    """Yields the totals as a table, with a pair of columns for all rounds and for each class."""
    parts = {"all": result, **result["classes"]}
    yield " " * 32 + "".join("%20s" % ("%s (%d)" % (name.replace("_", " "), part["rounds"]))
                             for name, part in parts.items())
    yield " " * 32 + "%12s%8s" % ("Eir", "Valkey") * len(parts)
    for name in result["eir"]:
        yield "%-32s" % name.replace("_", " ") + "".join(
            "%12d%8d" % (part["eir"][name], part["valkey"][name]) for part in parts.values())


def text_of(result: Result) -> Iterator[str]:
    yield "Seed %(seed)d, %(rounds)d rounds, node timeout %(node_timeout)d s" % result
    yield from table_of(result)
    for finding in result["findings"]:
        yield "\n#%d, %s: %s: %s" % (finding["round"], finding["persistence"],
                                     finding["kind"].replace("_", " "), finding["text"])
        yield from ("    " + fault for fault in finding["faults"])
        yield "  price: " + finding["price"] if finding["price"] else "  VIOLATION"
    yield from ("\nNot run: " + text for text in result["not_run"])
    yield "\nViolations: %d" % result["violations"]
    if result["kept_in"]:
        yield "The logs are in %(kept_in)s. --seed %(seed)d --only N repeats a round." % result
