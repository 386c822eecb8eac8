#include "sdk/python/fields.hpp"

#include <algorithm>
#include <cstdint>
#include <span>
#include <string_view>
#include <utility>

#include "core/base/text_hash.hpp"

namespace ovid::python {
namespace {

using FieldKind = explore::Field::Kind;

constexpr int kHashedDepthMax = 3;
/// These two bound the cost of an agent that holds a large or cyclic graph of objects.
constexpr int kFieldDepthMax = 6;
constexpr int kNestedValuesMax = 400;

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

void for_first_pairs(PyObject* dict, const auto& visit) {
  PyObject* key = nullptr;
  PyObject* value = nullptr;
  Py_ssize_t position = 0;
  for (std::size_t i = 0; i < explore::kFieldItemsMax && PyDict_Next(dict, &position, &key, &value);
       ++i)
    visit(key, value);
}

/// Returns whether the value is an instance of a class that is written in Python.
bool is_instance(PyObject* value) {
  return PyType_HasFeature(Py_TYPE(value), Py_TPFLAGS_HEAPTYPE) && !PyType_Check(value);
}

bool is_enum(PyObject* value) {
  static PyObject* const base =
      py::object(py::module_::import("enum").attr("Enum")).release().ptr();
  return PyObject_TypeCheck(value, reinterpret_cast<PyTypeObject*>(base));
}

/// A record has named parts, as a dict or a dataclass does.
bool is_record(PyObject* value) {
  return PyDict_Check(value) ||
         (is_instance(value) && !PyLong_Check(value) && !PyUnicode_Check(value) &&
          !PyTuple_Check(value) && !PyList_Check(value) && !is_enum(value));
}

void for_each_attribute(PyObject* object, const auto& visit) {
  if (!is_instance(object)) return;
  if (const auto all = py::reinterpret_steal<py::dict>(PyObject_GenericGetDict(object, nullptr))) {
    for (const auto& [name, value] : all) visit(characters_of(name.ptr()), value.ptr());
    return;
  }
  PyErr_Clear();
  // A dataclass with slots has no __dict__.
  const py::object names =
      py::getattr(py::type::handle_of(object), "__dataclass_fields__", py::none());
  if (!PyDict_Check(names.ptr())) return;
  for_first_pairs(names.ptr(), [&](PyObject* name, PyObject* /*field*/) {
    visit(characters_of(name), py::getattr(object, name, py::none()).ptr());
  });
}

std::uint64_t hash_of(PyObject* value, int depth);

/// Returns the sorted hashes of a set's members, or none if it has too many.
std::vector<std::uint64_t> members_of(PyObject* set, int depth) {
  std::vector<std::uint64_t> hashes;
  if (std::cmp_less_equal(PySet_GET_SIZE(set), explore::kFieldItemsMax))
    for (const py::handle member : py::handle(set)) hashes.push_back(hash_of(member.ptr(), depth));
  std::ranges::sort(hashes);
  return hashes;
}

std::uint64_t hash_of(PyObject* value, int depth) {
  if (PyLong_Check(value)) return static_cast<std::uint64_t>(integer_of(value));
  if (PyUnicode_Check(value)) return base::text_hash(characters_of(value));
  std::uint64_t hash = 1;
  if (depth == kHashedDepthMax) return hash;
  const auto mix = [&](std::uint64_t part) { hash = hash * 1'000'003 + part; };
  const auto add = [&](auto /*name*/, PyObject* part) { mix(hash_of(part, depth + 1)); };
  if (PyList_Check(value) || PyTuple_Check(value))
    for (PyObject* item : first_items(value)) mix(hash_of(item, depth + 1));
  else if (PyAnySet_CheckExact(value))
    std::ranges::for_each(members_of(value, depth + 1), mix);
  else if (PyDict_Check(value))
    for_first_pairs(value, add);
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

/// Flattens the objects that one agent holds into fields.
class Flattener {
 public:
  Flattener(PyObject* agent, std::vector<explore::Field>& fields)
      : agent_(agent), fields_(fields) {}

  void run() && { read_attributes(agent_, {}); }

 private:
  /// The Field::name and Field::entry of a value, and how deeply it is nested.
  struct Path {
    std::uint64_t name = 0;
    std::uint64_t entry = 0;
    int depth = 0;

    Path to_part(std::string_view part) const {
      return {base::text_hash(part, name), entry, depth + 1};
    }
    Path to_entry(std::uint64_t key) const {
      return {name + 1, base::text_hash({}, entry + key) | 1, depth + 1};
    }
  };

  explore::Field& add(const Path& path, FieldKind kind, std::int64_t value) {
    return fields_.emplace_back(explore::Field{path.name, kind, value, {}, path.entry});
  }

  void read(PyObject* value, const Path& path) {
    if (value == agent_ || path.depth > kFieldDepthMax) return;
    if (path.depth > 1 && ++nested_values_ > kNestedValuesMax) return;
    if (value == Py_None || PyBool_Check(value))
      add(path, FieldKind::Symbol, value == Py_None ? -1 : value == Py_True);
    else if (PyUnicode_Check(value))
      read_string(characters_of(value), path);
    else if (PyLong_CheckExact(value))
      add(path, FieldKind::Number, integer_of(value));
    else if (PyTuple_Check(value))
      read_tuple(value, path);
    else if (PyList_Check(value))
      read_list(value, path);
    else if (PyAnySet_CheckExact(value))
      read_set(value, path);
    else if (PyDict_Check(value))
      read_dict(value, path);
    else if (is_enum(value))
      add(path, FieldKind::Symbol, static_cast<std::int64_t>(hash_of(value, 0)));
    else
      read_attributes(value, path);
  }

  /// In an entry, data such as a command counts by whether the agents disagree on it.
  void read_string(std::string_view text, const Path& path) {
    if (path.entry == 0 || explore::is_word(text))
      add(path, FieldKind::Symbol, explore::symbol_of(text));
    else
      add(path, FieldKind::List, 1).items = {base::text_hash(text)};
  }

  void read_tuple(PyObject* tuple, const Path& path) {
    add(path, FieldKind::Number, rank_of(tuple));
    char position = 0;
    for (PyObject* item : first_items(tuple))
      if (++position > 2 || !PyLong_Check(item)) read(item, path.to_part({&position, 1}));
  }

  void read_list(PyObject* list, const Path& path) {
    std::vector<std::uint64_t>& items = add(path, FieldKind::List, Py_SIZE(list)).items;
    for (PyObject* item : first_items(list)) items.push_back(hash_of(item, 0));
    std::uint64_t key = path.name;
    for (PyObject* item : first_items(list))
      if (++key; is_record(item) || PyList_Check(item)) read(item, path.to_entry(key));
  }

  /// A set outside an entry, such as the votes so far, is an entry of its own.
  void read_set(PyObject* set, const Path& path) {
    add(path.entry == 0 ? path.to_entry(path.name) : path, FieldKind::List, PySet_GET_SIZE(set))
        .items = members_of(set, 0);
  }

  /// A word as a key names a field, as in {"role": "leader"}. Other keys select an entry. Plain
  /// values under equal keys, as in promised[slot] and accepted[slot], belong to the same one.
  void read_dict(PyObject* dict, const Path& path) {
    for_first_pairs(dict, [&](PyObject* key, PyObject* value) {
      if (is_record(value))
        read(value, path.to_entry(hash_of(key, 0) + path.name));
      else if (PyUnicode_Check(key) && explore::is_word(characters_of(key)))
        read(value, path.to_part(characters_of(key)));
      else
        read(value, path.to_entry(hash_of(key, 0)));
    });
  }

  void read_attributes(PyObject* object, const Path& path) {
    for_each_attribute(object, [&](std::string_view name, PyObject* value) {
      if (!name.starts_with("_ovid")) read(value, path.to_part(name));
    });
  }

  PyObject* const agent_;
  std::vector<explore::Field>& fields_;
  int nested_values_ = 0;
};

}  // namespace

void append_fields(py::handle agent, std::vector<explore::Field>& fields) {
  Flattener(agent.ptr(), fields).run();
}

}  // namespace ovid::python
