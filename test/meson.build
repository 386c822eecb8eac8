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
if cpp.get_id() == 'clang'  # RapidCheck uses std::aligned_storage, which C++23 deprecates.
  rapidcheck = declare_dependency(dependencies: rapidcheck,
    compile_args: '-Wno-deprecated-declarations')
endif
# Properties are tried with the same cases at every run. To try others: RC_PARAMS=seed=2.
property_env = {'RC_PARAMS': 'seed=1'}
fs = import('fs')
python = import('python').find_installation('python3')

# Every test runs in namespaces of its own. The suite `long` runs only with `--setup all`. The label
# `nightly` moves a test from ./check --ci, or from --release if it is long, to ./check --all.
# .ci/stages.py assigns the tests to the stages of ./check.
isolated = {'exe_wrapper': [python, '-B', meson.current_source_dir() / 'isolate.py'],
  'timeout_multiplier': 4}  # The default of OVID_TIMEOUT_MULTIPLIER in isolate.py is the same.
# A setup can only exclude suites. So that plain `meson test` runs just the suite `quick`, every other
# test is in one of these; the label `regular` is for the suites that also have quick tests.
not_quick = ['bench', 'cable', 'faults', 'fuzz', 'lint', 'long', 'net', 'nightly', 'regular', 'view']
setup_env = {'OVID_SANITIZED': get_option('b_sanitize') == 'none' ? '0' : '1'}
add_test_setup('quick', kwargs: isolated, exclude_suites: not_quick,
  env: setup_env + {'OVID_QUICK': '1'}, is_default: true)
add_test_setup('ci', kwargs: isolated, exclude_suites: ['long', 'lint', 'nightly'],
  env: setup_env)
add_test_setup('regular', kwargs: isolated, exclude_suites: ['long', 'lint'], env: setup_env)
add_test_setup('all', kwargs: isolated, exclude_suites: 'lint', env: setup_env)
quick_system = ['system', 'quick']
long_test = {'suite': 'long', 'env': {'OVID_LONG': '1'}, 'timeout': 1800}
regular_system = ['system', 'regular']
nightly_system = ['system', 'nightly']
long_nightly = ['long', 'nightly']
planted_suites = ['long', 'planted']
long_planted_test = long_test + {'suite': planted_suites}

# These levels compile fastest. With g++, -Og also runs several times as fast as -O0.
test_options = [cpp.get_id() == 'gcc' and get_option('optimization') != '0' ? 'optimization=g'
  : 'optimization=0']
test_linker = cpp.get_supported_link_arguments('-fuse-ld=lld')

if mesh_only
  subdir('unit/sdk/mesh')
  subdir_done()
endif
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
