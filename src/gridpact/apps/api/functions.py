"""Market rules, strategies and scores passed as functions, and the display of their errors."""

from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import wraps
from typing import TYPE_CHECKING, Any

from gridpact.consensus.engines import ENGINES
from gridpact.core.errors import InputError, Problem, closest
from gridpact.core.registry import MARKETS, order_books
from gridpact.core.user_functions import (
    TOTALS_ARGUMENTS,
    UserFunctionError,
    name_function,
    name_market,
    read_signature,
    show_value,
    takes_totals,
)
from gridpact.markets.plugin.matching import MATCH_ARGUMENTS, takes_book
from gridpact.simulation.scenario.market_settings import in_market

if TYPE_CHECKING:
    from gridpact.core.model import Scenario

Function = Callable[..., Any]
Strategies = Function | Mapping[str, Function]
"""One strategy for all members, or strategies by member id."""


def add_functions(
    scenario: Scenario, rule: Function | None, strategy: Strategies | None, engine: str | None
) -> Scenario:
    """Return a scenario with a market rule and strategies, after checking that they can run.

    `engine` is None in a sweep, which chooses its own.

    Raises:
        InputError: all problems of the functions.
    """
    problems = []
    if rule is not None:
        count = 1 if takes_book(rule) else MATCH_ARGUMENTS
        problems += _check_function(
            "market", rule, TOTALS_ARGUMENTS if takes_totals(rule) else count
        )
        scenario = replace(in_market(scenario, name_market(rule)), rule=rule)
    if scenario.rule is not None and engine is not None and takes_totals(scenario.rule):
        name = name_function(scenario.rule)
        message = (
            f"{name} takes four arguments and so prices metered totals, which no ledger settles; "
            f'call gridpact.sweep_gains(SCENARIO, {{"market": [{name}]}})'
        )
        problems.append(Problem("market", message))
    elif scenario.rule is not None and engine in ENGINES and ENGINES[engine].network:
        message = (
            f"{engine} starts a process for each validator, which cannot call the function "
            f"{name_function(scenario.rule)} of this process; use embedded or memory, or install "
            "the function as a plug-in"
        )
        problems.append(Problem("engine", message))
    if strategy is not None:
        members = [member.participant_id for member in scenario.members]
        if isinstance(strategy, Mapping):
            for name, function in strategy.items():
                problems += _check_function(f"strategy[{name!r}]", function, 1)
                if name not in members:
                    message = f"{name!r} is not a member{closest(str(name), members)}"
                    problems.append(Problem("strategy", message))
        else:
            problems += _check_function("strategy", strategy, 1)
            strategy = dict.fromkeys(members, strategy)
        scenario = replace(scenario, strategies=tuple(strategy.items()))
    if scenario.strategies and (
        takes_totals(scenario.rule) or not MARKETS[scenario.mechanism].match
    ):
        message = (
            f"quotes in an order book, which {scenario.mechanism} lacks; pass as market a function "
            f"of an order book, or one of: {', '.join(order_books())}"
        )
        problems.append(Problem("strategy", message))
    if problems:
        raise InputError(problems)
    return scenario


def add_score(scenario: Scenario, score: Function | None) -> Scenario:
    """Return a scenario whose simulated voters are chosen by a user's score, if there is one.

    Raises:
        InputError: the score is not a function of one argument.
    """
    if score is None:
        return scenario
    if problems := _check_function("score", score, 1):
        raise InputError(problems)
    return replace(scenario, consensus=replace(scenario.consensus, score=score))


def _check_function(where: str, function: object, arguments: int) -> list[Problem]:
    """Check that a value can be called with a number of positional arguments."""
    if not callable(function):
        return [Problem(where, f"{show_value(function)} is not a function; pass one")]
    try:
        read_signature(function).bind(*[None] * arguments)
    except TypeError as error:
        message = (
            f"{name_function(function)} cannot be called with its context: {error}; take the "
            "context first, and set other parameters by name with functools.partial"
        )
        return [Problem(where, message)]
    except ValueError:  # Some compiled functions have no signature.
        pass
    return []


def hide_frames[**Arguments, Value](
    function: Callable[Arguments, Value],
) -> Callable[Arguments, Value]:
    """Raise the errors of a user's input or function without gridpact's own frames.

    An exception of a user's function keeps its type and traceback, and gets a note on the call.
    """

    @wraps(function)
    def call(*args: Arguments.args, **kwargs: Arguments.kwargs) -> Value:
        error: Exception
        try:
            return function(*args, **kwargs)
        except UserFunctionError as failure:
            error = failure.original
            error.add_note(failure.explanation)
        except InputError as invalid:
            error = invalid.with_traceback(None)
            error.__suppress_context__, error.__cause__ = True, None
        frames = error.__traceback__
        try:
            raise error
        except Exception:
            error.__traceback__ = frames  # A bare raise does not add this frame again.
            raise

    return call
