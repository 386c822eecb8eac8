#include "python/fields.hpp"

#include <algorithm>
#include <cstdint>
#include <span>
#include <string_view>

#include "core/base/text_hash.hpp"

namespace ovid::python {
namespace {

using FieldKind = explore::Field::Kind;

constexpr int kHashedDepthMax = 3;

/// Empty for anything but a string of Latin-1.
std::string_view characters_of(PyObject* text) {
  if (!PyUnicode_Check(text) || PyUnicode_KIND(text) != PyUnicode_1BYTE_KIND) return {};
  return {static_cast<const char*>(PyUnicode_DATA(text)),
          static_cast<std::size_t>(PyUnicode_GET_LENGTH(text))};
}

std::int64_t integer_of(PyObject* number) {
  int overflow = 0;
  return PyLong_AsLongLongAndOverflow(number, &overflow);
}

/// Of a list or a tuple.
std::span<PyObject*> first_items(PyObject* sequence) {
  return {PySequence_Fast_ITEMS(sequence),
          std::min(static_cast<std::size_t>(Py_SIZE(sequence)), explore::kFieldItemsMax)};
}

void for_each_attribute(PyObject* object, const auto& visit) {
  if (!PyType_HasFeature(Py_TYPE(object), Py_TPFLAGS_HEAPTYPE) || PyType_Check(object)) return;
  const auto all = py::reinterpret_steal<py::dict>(PyObject_GenericGetDict(object, nullptr));
  if (!all) return PyErr_Clear();
  for (const auto& [name, value] : all) visit(characters_of(name.ptr()), value.ptr());
}

std::uint64_t hash_of(PyObject* value, int depth) {
  if (PyLong_Check(value)) return static_cast<std::uint64_t>(integer_of(value));
  if (PyUnicode_Check(value)) return base::text_hash(characters_of(value));
  std::uint64_t hash = 1;
  const auto add = [&](std::string_view /*name*/, PyObject* part) {
    if (depth < kHashedDepthMax) hash = hash * 1'000'003 + hash_of(part, depth + 1);
  };
  if (PyList_Check(value) || PyTuple_Check(value))
    for (PyObject* item : first_items(value)) add({}, item);
  else
    for_each_attribute(value, add);
  return hash;
}

/// A tuple that begins with numbers, such as a ballot, is ordered by the first two.
std::int64_t rank_of(PyObject* tuple) {
  const std::span items = first_items(tuple);
  if (!items.empty() && PyTuple_Check(items[0])) return rank_of(items[0]);
  std::uint64_t rank = 0;
  for (std::size_t i = 0; i < 2; ++i)
    rank = (rank << 24) + (i < items.size() && PyLong_Check(items[i]) ? hash_of(items[i], 0) : 0);
  return static_cast<std::int64_t>(rank);
}

/// The attributes of an attribute count too, such as those of a dataclass or the name of an enum.
void append_attributes(PyObject* object, std::uint64_t owner, std::vector<explore::Field>& fields) {
  for_each_attribute(object, [&](std::string_view text, PyObject* value) {
    if (text.starts_with("_ovid")) return;
    const std::uint64_t name = base::text_hash(text, owner);
    if (value == Py_None || PyBool_Check(value)) {
      fields.push_back({name, FieldKind::Symbol, value == Py_None ? -1 : value == Py_True});
    } else if (PyUnicode_Check(value)) {
      fields.push_back({name, FieldKind::Symbol, explore::symbol_of(characters_of(value))});
    } else if (PyLong_CheckExact(value)) {
      fields.push_back({name, FieldKind::Number, integer_of(value)});
    } else if (PyTuple_Check(value)) {
      fields.push_back({name, FieldKind::Number, rank_of(value)});
    } else if (PyList_Check(value)) {
      fields.push_back({name, FieldKind::List, Py_SIZE(value)});
      for (PyObject* item : first_items(value)) fields.back().items.push_back(hash_of(item, 0));
    } else if (owner == 0) {
      append_attributes(value, name, fields);
    }
  });
}

}  // namespace

void append_fields(py::handle agent, std::vector<explore::Field>& fields) {
  append_attributes(agent.ptr(), 0, fields);
}

}  // namespace ovid::python
