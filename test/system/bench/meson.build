# suite bench: tests that the benchmark measures what it claims to measure. To run the
# benchmark itself: meson test --benchmark.
bench_suites = ['bench', 'nightly']
bench_env = {'OVID': ovid.full_path(), 'OVID_BENCH': ovid_bench.full_path()}
test('bench/bench', python, args: ['-B', files('bench_test.py'), '-v'], depends: [ovid, ovid_bench],
  env: bench_env, suite: bench_suites, timeout: 300)
test('bench/bench long', python, args: ['-B', files('bench_test.py'), '-v'], depends: [ovid, ovid_bench],
  kwargs: long_test + {'env': bench_env + long_test['env']})
if has_beast and python_package.length() > 0
  test('bench/http', python, args: ['-B', files('http_test.py'), '-v'],
    depends: [ovid, ovid_bench, python_package], env: bench_env, suite: bench_suites, timeout: 300)
  test('bench/http long', python, args: ['-B', files('http_test.py'), '-v', '-k', 'compared'],
    depends: [ovid, ovid_bench, python_package],
    kwargs: long_test + {'env': bench_env + long_test['env']})
endif
test('bench/plot', python, args: ['-B', files('plot_test.py')], suite: bench_suites, timeout: 120)
if get_option('b_sanitize') == 'none'
  idle_feed = executable('idle_feed', 'idle_feed.cpp', dependencies: app_dep)
  test('bench/idle_feed', python, args: ['-B', files('idle_feed_test.py'), idle_feed], suite: bench_suites,
    timeout: 300)
endif

benchmark('broadcast', ovid_bench, args: ['one', 'all'], depends: ovid, timeout: 1800)
benchmark('latency', ovid_bench, args: 'latency', timeout: 600)
benchmark('grids', ovid_bench, args: ['start', 'crash', 'stop', 'idle', 'get'], depends: ovid,
  timeout: 1800)

# The cost of sessions: the rate with acknowledgements relative to the rate without, in 30 pairs.
if get_option('long_tests')
  benchmark('sessions', ovid_bench, depends: ovid, env: {'PLANTED_BUG': 'unacknowledged'},
    args: ['one', '--nodes', '3,8', '--bytes', '32', '--rounds', '30', '--against', ovid_planted],
    timeout: 1800)
endif
