"""The web benchmark, which starts a server, requests pages and stops it."""

from gridpact.apps.web.bench import bench_web


def test_the_benchmark_requests_member_pages() -> None:
    figures = bench_web(days=1, members=4, visits=3)["4 members x 1 days"]
    assert figures["requests"] == 4 * 3
    assert 0 < figures["median_ms"] <= figures["p99_ms"]
    assert 0 < figures["memory_after_mb"] <= figures["peak_memory_mb"]
