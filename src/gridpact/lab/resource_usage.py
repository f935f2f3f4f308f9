"""The processor time and the memory that this process has used."""

import resource
import sys


def processor_s() -> float:
    """Return the CPU time of this process and its terminated children."""
    spent = map(resource.getrusage, (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN))
    return sum(usage.ru_utime + usage.ru_stime for usage in spent)


def peak_memory_mb(usage: resource.struct_rusage | None = None) -> int:
    """Return the peak resident memory in a usage report; by default, that of this process."""
    kilobytes = (usage or resource.getrusage(resource.RUSAGE_SELF)).ru_maxrss
    return kilobytes // (2**20 if sys.platform == "darwin" else 2**10)
