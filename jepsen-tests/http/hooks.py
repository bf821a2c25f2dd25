"""What Schemathesis cannot learn from the description of the API."""

import re
from urllib.parse import unquote

import schemathesis
from schemathesis.generation.meta import TestPhase
from schemathesis.openapi.checks import RejectedPositiveData

# The refusals for rules that the description states in words, and for a change that names no setting.
RULES_IN_WORDS = (
    "the limits name a topic twice",
    "so oneBrokerGroup cannot be false",
    "priorityLevels replaces queues",
    "give paused, limits, priorityFactor, filterWaitMs or temporary",
    "give queues, or another setting",
)
MESSAGE_RULES = (
    "body is not base64",
    "the body is empty",
    "is reserved",
    "is empty, which the protocol does not allow",
    "contains a separator character",
    "a priority would reorder the messages of a sharding key",
)
RULES_BY_OPERATION = {
    "setSchedule": (
        "a schedule needs either",
        "a time zone belongs to a cron pattern",
        "an interval has no time zone",
        "is not a time zone such as",
        "the cron pattern",
        "the message of a schedule needs a body",
        *MESSAGE_RULES,
    ),
    "sendMessage": (
        "give brokerName or",
        "belongs to another message",
        "a deduplication key must",
        "contains a space, which separates keys",
        *MESSAGE_RULES,
    ),
    "listMessages": ("give either key or tag",),
    "scanMessages": ("the condition is not valid SQL92",),
    "resendLetters": ("body needs the id of exactly one letter",),
}


@schemathesis.hook
def filter_failure(ctx, failure, case, response):
    """Any other refusal of a request that matches its schema is still a failure."""
    rules = RULES_BY_OPERATION.get(case.operation.definition.raw.get("operationId"), RULES_IN_WORDS)
    return not (isinstance(failure, RejectedPositiveData) and any(rule in response.text for rule in rules))


@schemathesis.hook
def before_call(ctx, case, kwargs):
    """In sequences of requests it takes each successful POST for a creation, and each DELETE for a deletion.

    A dry run is neither, so sequences have none. All other phases send dry runs.
    """
    in_sequence = case.meta is not None and case.meta.phase.name == TestPhase.STATEFUL
    if in_sequence and case.query and case.query.get("dryRun") in (True, "true", ["true"], [True]):
        case.query["dryRun"] = "false"


@schemathesis.hook
def filter_case(ctx, case):
    """It takes `%EB` in a generated name for an escape, sends another character for it, and still expects that the name is valid."""
    if case.meta is None or not case.meta.generation.mode.is_positive:
        return True
    names = [value for key, value in (case.path_parameters or {}).items() if key in ("topic", "group")]
    return all(re.fullmatch(r"[%|\w-]+", unquote(name), re.ASCII) for name in names)
