#pragma once

// The program runs without the GIL, and takes it for each call into Python.

#include <memory>
#include <utility>

#include <pybind11/pybind11.h>
#include <pybind11/stl.h>

namespace ovid::python {

namespace py = pybind11;
using Gil = py::gil_scoped_acquire;

/// A Python object that may be copied and destroyed without the GIL.
using Reference = std::shared_ptr<const py::object>;

inline Reference hold(py::object object) {
  return {new py::object(std::move(object)), [](const py::object* held) {
            const Gil gil;
            delete held;
          }};
}

}  // namespace ovid::python
