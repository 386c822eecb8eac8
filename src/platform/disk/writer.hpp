#pragma once
// Carries out the steps of a store's log on the files of its folder.

#include <string>

#include "core/store/steps.hpp"
#include "platform/disk/folder.hpp"

namespace ovid::disk {

/// Used by one thread at a time.
class Writer {
 public:
  /// The folder is borrowed.
  explicit Writer(const Folder& folder) : folder_(folder) {}

  /// All steps, in order. Throws std::system_error at the first that fails; the writer is of no use
  /// then.
  void carry_out(const store::Plan& plan);
  /// Returns whether the plan needs a new descriptor, and so may have to wait for one.
  bool opens_file(const store::Plan& plan) const;

 private:
  void perform(const store::CreateFile& step);
  void perform(const store::WriteBytes& step);
  void perform(const store::SyncFile& step);
  void perform(const store::SyncFolder& step);
  void perform(const store::RenameFile& step);
  void perform(const store::RemoveFile& step);

  /// It stays open: a sync reports the failure of an earlier write for certain only where the file
  /// was open all the time.
  struct OpenFile {
    std::string name{};
    Descriptor descriptor{};
  };
  OpenFile& slot_of(const std::string& name);
  /// Opens the file, unless it is open. Returns its descriptor.
  int use(const std::string& name, const store::Step& step);
  /// Names the step and the reason, which is in errno.
  [[noreturn]] void fail(const store::Step& step) const;

  const Folder& folder_;
  OpenFile mark_;
  OpenFile last_;  // of all other files
};

}  // namespace ovid::disk
