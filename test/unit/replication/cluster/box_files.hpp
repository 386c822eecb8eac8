#pragma once

// The disk of a test box as the files of a store, for salvage.

#include "../../core/store/machine.hpp"
#include "test_grid.hpp"

#include "runtime/operator/salvage/sources.hpp"

namespace ovid::test {

class BoxFiles {
 public:
  /// Each value has a transaction of its own.
  explicit BoxFiles(const TestBox::Disk& disk) {
    store_test::Machine machine({.segment_bytes = 1 << 20, .ahead_bytes = 256});
    machine.start();
    for (const auto& [id, stream] : disk) {
      if (stream.checkpoint) machine.checkpoint(*stream.checkpoint, {id});
      for (const std::string& value : stream.appended) {
        machine.sync();
        machine.append(value, {id});
      }
      machine.sync();
    }
    for (const store::File& file : machine.folder.files()) files_[file.name] = file.bytes;
  }

  salvage::Directory read() const {
    std::vector<store::File> views;
    for (const auto& [name, bytes] : files_) views.push_back({name, bytes});
    return salvage::read_directory("box", views);
  }

  /// `value` is from read(). Doing it again repairs the value.
  static void flip(std::string_view value, bool in_header) {
    const_cast<char*>(value.data())[in_header ? -8 : 0] ^= 1;
  }

 private:
  std::map<std::string, std::string> files_;
};

inline salvage::SalvagedAgent salvage_x(const TestGrid& grid,
                                        std::initializer_list<const BoxFiles*> boxes,
                                        std::set<std::uint64_t> skips = {},
                                        bool cross_checks = false) {
  std::vector<salvage::Directory> directories;
  for (const BoxFiles* each : boxes) directories.push_back(each->read());
  return salvage::salvage_agent(directories,
                                {"x", grid.kinds, std::move(skips), nullptr, cross_checks});
}

}  // namespace ovid::test
