# The Python package. After a build it can be imported with PYTHONPATH=build/src/python. Only pip
# installs it (pyproject.toml).
python_wanted = get_option('python').require(get_option('b_sanitize') == 'none',
  error_message: 'an interpreter cannot load a module that is built with sanitizers')
python_package = []
package_python = import('python').find_installation(required: python_wanted)
if not package_python.found()
  subdir_done()
endif
python_wanted = python_wanted.require(package_python.language_version().version_compare('>=3.11'),
  error_message: 'the package needs Python 3.11 or later')
python_headers = package_python.dependency(required: python_wanted)
pybind11 = dependency('pybind11', include_type: 'system', required: python_wanted)
if not python_headers.found() or not pybind11.found() or not cpp.has_header('Python.h',
    dependencies: python_headers, required: python_wanted)
  subdir_done()
endif

python_files = files(
  'exploration.cpp',
  'fields.cpp',
  'hosted_agent.cpp',
  'loader.cpp',
  'module.cpp',
  'simulation.cpp',
  'watchdog.cpp',
)
subdir('ovid')
