"""Syntax trees of sources, each parsed and walked once however many checks look at it."""

import ast
from functools import cache


@cache
def tree_of(source: str) -> ast.Module:
    return ast.parse(source)


@cache
def nodes_of(source: str) -> tuple[ast.AST, ...]:
    return tuple(ast.walk(tree_of(source)))
