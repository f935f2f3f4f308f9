"""Commands for benchmarks, studies, fuzzing, fault injection and the consensus simulator."""
