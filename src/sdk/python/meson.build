# The Python package. After a build it can be imported with PYTHONPATH=build/src/python. pip installs
# it for import (pyproject.toml), and `meson install` where only the program `ovid` looks for it.
python_wanted = get_option('python').require(get_option('b_sanitize') == 'none',
  error_message: 'an interpreter cannot load a module that is built with sanitizers')
python_package = []
python_args = ['-DOVID_PYTHON=""', '-DOVID_PYTHON_VERSION=""']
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

python_args = ['-DOVID_PYTHON="@0@"'.format(package_python.full_path()),
  '-DOVID_PYTHON_VERSION="@0@"'.format(package_python.language_version())]
python_files = files(
  'application.cpp',
  'exploration.cpp',
  'fields.cpp',
  'hosted_agent.cpp',
  'loader.cpp',
  'module.cpp',
  'simulation.cpp',
  'watchdog.cpp',
)
python_mesh_files = files('mesh_module.cpp')
subdir('ovid')
python_package += python_link
