"""What Schemathesis cannot learn from the description of the API."""

import schemathesis
from schemathesis.generation.meta import TestPhase


@schemathesis.hook
def before_call(ctx, case, kwargs):
    """In sequences of requests it takes each successful POST for a creation, and each DELETE for a deletion.

    A dry run is neither, so sequences have none. All other phases send dry runs.
    """
    in_sequence = case.meta is not None and case.meta.phase.name == TestPhase.STATEFUL
    if in_sequence and case.query and case.query.get("dryRun") in (True, "true", ["true"], [True]):
        case.query["dryRun"] = "false"
