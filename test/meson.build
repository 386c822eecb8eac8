gtest = dependency('gtest_main', include_type: 'system', required: get_option('tests'))
# RapidCheck has no file for pkg-config.
rapidcheck = meson.get_compiler('cpp').find_library('rapidcheck', required: get_option('tests'))
if not gtest.found() or not rapidcheck.found()
  gtest = dependency('', required: false)  # one without the other is of no use
  if not get_option('tests').disabled()
    warning('GoogleTest or RapidCheck is missing: the tests in C++ are left out '
      + '(later: meson setup --reconfigure).')
  endif
endif
# Properties are tried with the same cases at every run. To try others: RC_PARAMS=seed=2.
property_env = {'RC_PARAMS': 'seed=1'}
fs = import('fs')
python = import('python').find_installation('python3')

# Every test runs in namespaces of its own. The suite `long` runs only with `--setup all`. The label
# `nightly` moves a test from ./check --ci, or from --release if it is long, to ./check --all.
# docs/internals/tests.md says which suites each option of ./check runs.
isolate = [python, '-B', meson.current_source_dir() / 'isolate.py']
add_test_setup('quick', exe_wrapper: isolate, exclude_suites: ['long', 'lint'],
  env: {'OVID_QUICK': '1'})
add_test_setup('ci', exe_wrapper: isolate, exclude_suites: ['long', 'lint', 'nightly'])
add_test_setup('regular', exe_wrapper: isolate, exclude_suites: ['long', 'lint'], is_default: true)
add_test_setup('all', exe_wrapper: isolate, exclude_suites: 'lint')
quick_system = ['system', 'quick']
long_test = {'suite': 'long', 'env': {'OVID_LONG': '1'}, 'timeout': 1800}
nightly_system = ['system', 'nightly']
long_nightly = ['long', 'nightly']
planted_suites = ['long', 'planted']
long_planted_test = long_test + {'suite': planted_suites}

test_options = ['optimization=0']  # compiles fastest
test_linker = cpp.get_supported_link_arguments('-fuse-ld=lld')

subdir('support')
if get_option('b_sanitize') == 'none'  # does not test what is compiled
  subdir('rules')
endif
if gtest.found()
  subdir('unit')
endif
subdir('system')
subdir('sim')
subdir('compat')
subdir('lab0')
subdir('lab1')
subdir('lab2')
subdir('fuzz')
